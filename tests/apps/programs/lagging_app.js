// SPDX-License-Identifier: GPL-2.0-or-later
// A writer, a subscriber and a reader in a process whose event loop lags. The argument is the npm package.
// A job is done when its message has arrived and the reader sees its value, so all three must work.
const { record, recordError } = require("./records");

const MAX_LAG_MS = 30;
const library = require(process.argv[2]);
const name = `lagging:${process.pid}`;

// Libraries modify their options, so each client gets its own.
function loadSettings() {
  const path = require.resolve(`${process.cwd()}/settings`);
  delete require.cache[path];
  return require(path);
}

const ioredis = {
  connect: () => new library(loadSettings()).on("error", recordError),
  subscribe: (client, listener) => client.on("message", listener).subscribe(name),
};

const nodeRedis = {
  connect(extra) {
    const options = { ...loadSettings(), ...extra };
    const create = options.sentinelRootNodes ? library.createSentinel : library.createClient;
    return create(options).on("error", recordError).connect();
  },
  subscribe: (client, listener) => client.subscribe(name, listener),
};

async function main() {
  const { connect, subscribe } = library.createSentinel ? nodeRedis : ioredis;
  const writer = await connect();
  const reader = await connect({ RESP: 3, clientSideCache: {} });
  await subscribe(await connect(), () => reader.get(name).then((job) => record("done", job), recordError));

  // This blocks the loop as a long computation would, but takes no CPU time from the lab.
  const never = new Int32Array(new SharedArrayBuffer(4));
  setInterval(() => Atomics.wait(never, 0, 0, Math.random() * MAX_LAG_MS), 1);

  // Like a web server, the writer does not wait for one job before it begins the next.
  let number = 0;
  setInterval(() => {
    const job = `${process.pid}-${number++}`;
    writer
      .set(name, job)
      .then(() => writer.publish(name, job))
      .then(() => record("accepted", job), recordError);
  }, 200);
}

main();
