// SPDX-License-Identifier: GPL-2.0-or-later
// Appends to the application's record file, whose format is described in ../README.md.
const fs = require("fs");
const { setTimeout: sleep } = require("timers/promises");

function record(kind, value) {
  fs.appendFileSync("records", `${Date.now() / 1000} ${kind} ${String(value).replace(/\s+/g, " ")}\n`);
}

function recordError(error) {
  record("error", `${typeof error.code === "string" ? error.code : error.name}: ${error.message}`);
}

// Submits jobs forever. A job whose submission fails is not repeated.
async function produce(submit) {
  for (let number = 0; ; number++) {
    const job = `${process.pid}-${number}`;
    await submit(job).then(() => record("accepted", job), recordError);
    await sleep(200);
  }
}

module.exports = { produce, record, recordError, sleep };
