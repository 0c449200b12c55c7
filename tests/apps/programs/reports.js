// SPDX-License-Identifier: GPL-2.0-or-later
// The Node.js programs of test_public_reports.py. The argument selects one.
const Redis = require("ioredis");
const { Queue, Worker } = require("bullmq");
const { produce, record, recordError } = require("./records");
const connection = require(`${process.cwd()}/settings`);

const programs = {
  counter() {
    const client = new Redis(connection).on("error", recordError);
    produce((job) => client.incr("counter").then(() => record("done", job)));
  },

  // The interval is longer than the proxy timeout in the report, which was 6 s.
  async repeat() {
    new Worker("repeat", async (job) => record("done", job.id), { connection }).on("error", recordError);
    await new Queue("repeat", { connection }).on("error", recordError).upsertJobScheduler("tick", { every: 7000 });
  },

  async blpop() {
    const client = new Redis({ ...connection, db: 1 }).on("error", recordError);
    record("done", (await client.blpop("list", 0))[1]);
  },
};

programs[process.argv[2]]();
