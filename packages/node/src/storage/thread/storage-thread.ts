/*
 * Entry point of the thread that owns a node's database. It may block on the disk indefinitely: the
 * main thread only posts writes, and is notified when they are durable.
 */
import { randomInt } from "node:crypto";
import { type MessagePort, parentPort, workerData } from "node:worker_threads";

import { assert } from "../../raft/index.ts";
import { StorageLoop } from "./storage-loop.ts";
import { RequestReceiver } from "./thread-channel.ts";
import type { StorageReport, StorageThreadOptions } from "../contracts/thread-messages.ts";

interface ThreadData {
  readonly options: StorageThreadOptions;
  readonly memory: SharedArrayBuffer;
}

/** Serves one database until it is closed. Exported so that tests can reuse the thread. */
export function serve(port: MessagePort, { options, memory }: ThreadData): void {
  const requests = new RequestReceiver(port, memory);
  const loop = new StorageLoop(
    {
      report: (report: StorageReport) => {
        const transfer = recordsOf(report).map(({ buffer }) => buffer as ArrayBuffer);
        // "durable" is the most frequent report, so only its `ticket` (the write's sequence number)
        // is sent. A number is faster to post than an object.
        port.postMessage(report.kind === "durable" ? report.ticket : report, transfer);
        if (report.kind === "closed") port.close();
      },
      takeQueuedRequest: () => requests.take(),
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
}

function recordsOf(report: StorageReport): readonly Uint8Array[] {
  if (report.kind === "opened") return report.log.tail;
  return report.kind === "read" ? [report.records] : [];
}

assert(parentPort !== null, "the storage thread is a worker thread");
serve(parentPort, workerData as ThreadData);
