// SPDX-License-Identifier: GPL-2.0-or-later
// Two clients compete for one lock. A job is accepted when the lock is granted, and done when its
// critical section ends. A job that starts while the other client holds the lock is recorded as done
// twice, so that it counts as duplicated.
const Redis = require("ioredis");
const Redlock = require("redlock");
const { record, recordError, sleep } = require("./records");

const TTL_MS = 1000;
const held = new Set();

async function runLocked(redlock, job) {
  const lock = await redlock.lock("lock", TTL_MS);
  record("accepted", job);
  if ([...held].some((other) => other.expiration > Date.now())) record("done", job);
  held.add(lock);
  await sleep(50);
  held.delete(lock);
  record("done", job);
  await lock.unlock();
}

async function compete(name) {
  const client = new Redis(require(`${process.cwd()}/settings`)).on("error", recordError);
  const redlock = new Redlock([client]).on("clientError", recordError);
  for (let number = 0; ; number++) {
    await runLocked(redlock, `${process.pid}-${name}${number}`).catch(recordError);
    await sleep(300);
  }
}

compete("a");
compete("b");
