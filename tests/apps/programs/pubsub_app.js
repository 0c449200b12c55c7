// SPDX-License-Identifier: GPL-2.0-or-later
// An ioredis subscriber ("worker") or publisher, depending on the argument.
const Redis = require("ioredis");
const { produce, record, recordError } = require("./records");

const client = new Redis(require(`${process.cwd()}/settings`)).on("error", recordError);
if (process.argv[2] === "worker") {
  client.on("message", (channel, job) => record("done", job)).subscribe("ioredis");
} else {
  produce((job) => client.publish("ioredis", job));
}
