/*
 * Entry point of the thread that owns the database of one node. It may block for a disk as long
 * as it takes: the thread of the event loop only posts writes and hears when they are durable.
 */
import { randomInt } from "node:crypto";
import { parentPort, workerData } from "node:worker_threads";

import { assert } from "../../raft/index.ts";
import { StorageLoop } from "./storage-loop.ts";
import { RequestReceiver } from "./thread-channel.ts";
import type { StorageReport, StorageThreadOptions } from "./thread-messages.ts";

assert(parentPort !== null, "the storage thread is a worker thread");
const port = parentPort;
const { options, memory } = workerData as {
  readonly options: StorageThreadOptions;
  readonly memory: SharedArrayBuffer;
};
const requests = new RequestReceiver(port, memory);
const loop = new StorageLoop(
  {
    report: (report: StorageReport) => {
      const transfer = report.kind === "entries" ? [report.records.buffer as ArrayBuffer] : [];
      // The most frequent one as a bare number: an object takes longer to pass.
      port.postMessage(report.kind === "durable" ? report.ticket : report, transfer);
      if (report.kind === "closed") port.close();
    },
    takeWaiting: () => requests.take(),
    nowMs: () => performance.now(),
    random: { below: (bound) => randomInt(bound) },
    after: (delayMs, fn) => {
      const timeout = setTimeout(fn, delayMs);
      return { cancel: () => clearTimeout(timeout) };
    },
  },
  options,
);
requests.listen((request) => loop.onRequest(request));
loop.open();
