// SPDX-License-Identifier: GPL-2.0-or-later
// A BullMQ worker or producer, depending on the argument.
const { Queue, Worker } = require("bullmq");
const { produce, record, recordError } = require("./records");
const connection = require(`${process.cwd()}/settings`);

if (process.argv[2] === "worker") {
  new Worker("jobs", async (job) => record("done", job.data), { connection }).on("error", recordError);
} else {
  const queue = new Queue("jobs", { connection }).on("error", recordError);
  produce((job) => queue.add("work", job));
}
