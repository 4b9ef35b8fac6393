import { closeSync, fstatSync, fsyncSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { TracePage } from "@quorate/wire";
import { persistFile } from "@quorate/wire/files";
import { type QuorateClient, RequestError } from "@quorate/client/lib";

import type { DashInput } from "../dash-state/store.ts";
import { nowMs, openStreams } from "../dash-state/stream.ts";
import { toFsPath } from "../input/input-file.ts";
import { fileFailure, withFileErrors, withFileErrorsOrNull } from "../shell/file-failure.ts";
import { openPrivateFile } from "../shell/private-file.ts";
import { RECORDING_VERSION } from "./recording-file.ts";

const POLL_MS = 250;
/**
 * Each node keeps a trace of its recent Raft activity, which the recorder fetches in pages. After
 * the stop signal, the recorder fetches at most this many more pages per node. Otherwise, a busy
 * node could delay shutdown forever. A node keeps fewer pages than this, so nothing from before the
 * stop signal is lost.
 */
const MAX_PAGES_AFTER_STOP = 64;

/**
 * Records a cluster's activity to a file, for later replay. The file holds the nodes' traces, and
 * the statuses and events that the dashboard would receive. It stays readable even if the recorder
 * is killed.
 */
export class Recorder {
  /** The number of bytes written to the file. */
  bytes = 0;
  /** The number of node events recorded. */
  events = 0;
  /** How many times a node discarded trace data that the recorder had not read yet. */
  traceGapCount = 0;
  /** The nodes that rejected the trace request, with the reason. */
  readonly traceRefusals: Map<string, string> = new Map();
  readonly #client: QuorateClient;
  readonly #path: string;
  readonly #fd: number;
  readonly #addresses = new Map<string, string>();
  /**
   * Nodes that deny this user permission to read their traces. Asking again would only fill the
   * audit log.
   */
  readonly #deniedNodes = new Set<string>();
  readonly #writeFailure = new AbortController();

  /** Replaces the file at `path`. */
  constructor(client: QuorateClient, path: string) {
    this.#client = client;
    this.#path = path;
    this.#fd = withFileErrors(path, "written", () => openPrivateFile(toFsPath(path)));
  }

  /** Records until `stopSignal` aborts. The file is durable on return. */
  async run(clusterName: string, stopSignal: AbortSignal): Promise<void> {
    const signal = AbortSignal.any([stopSignal, this.#writeFailure.signal]);
    const tracePollers = new Map<string, Promise<void>>();
    const recordInput = (input: DashInput): void => {
      this.#write(`${JSON.stringify({ kind: "input", atMs: nowMs(), input })}\n`);
      if (input.kind !== "link") return;
      const { report, address } = input;
      if (report.kind === "events") this.events += report.events.length;
      if (report.kind !== "state" || report.via !== undefined) return;
      // The node sent its status directly, not through another node (`via`), so `address` is
      // reachable. Poll the node's trace at that address, with one poller per node.
      this.#addresses.set(report.status.nodeId, address);
      const id = report.status.nodeId;
      if (!tracePollers.has(id)) tracePollers.set(id, this.#pollTrace(id, signal));
    };
    this.#write(
      `${JSON.stringify({ kind: "recording", version: RECORDING_VERSION, clusterName, atMs: nowMs() })}\n`,
    );
    const streams = openStreams(this.#client, recordInput, true, POLL_MS);
    while (!signal.aborted) {
      await sleep(POLL_MS);
      recordInput({ kind: "clock" });
    }
    streams.stop();
    await Promise.all(tracePollers.values());
    this.#writeFailure.signal.throwIfAborted();
    // The file may have been moved or deleted during a long recording, so sync it by its descriptor too.
    if (fstatSync(this.#fd).isFile()) {
      withFileErrors(this.#path, "written", () => fsyncSync(this.#fd));
    }
    withFileErrorsOrNull(this.#path, "written", () => persistFile(toFsPath(this.#path)));
  }

  [Symbol.dispose](): void {
    closeSync(this.#fd);
  }

  async #pollTrace(id: string, signal: AbortSignal): Promise<void> {
    let previousPage: TracePage | null = null;
    for (let pagesAfterStop = 0; pagesAfterStop < MAX_PAGES_AFTER_STOP;) {
      const wasStopped = signal.aborted;
      const page = await this.#readPage(id, previousPage);
      previousPage = page ?? previousPage;
      if (wasStopped) pagesAfterStop += 1;
      if (page?.hasMore === true) continue;
      if (wasStopped || this.#deniedNodes.has(id)) return;
      await sleep(POLL_MS);
    }
  }

  /** Returns null if the node is down, or rejects the request. */
  async #readPage(id: string, previousPage: TracePage | null): Promise<TracePage | null> {
    try {
      const page = await this.#client.inspect(this.#addresses.get(id) ?? "").trace(previousPage);
      if (page.isFresh && page.bootId === previousPage?.bootId) this.traceGapCount += 1;
      this.#write(page.line);
      return page;
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      if (error.code === "invalid" || error.code === "permissionDenied") {
        this.traceRefusals.set(id, error.message);
      }
      if (error.code === "permissionDenied") this.#deniedNodes.add(id);
      return null;
    }
  }

  #write(line: string | Uint8Array): void {
    if (this.#writeFailure.signal.aborted) return;
    try {
      writeFileSync(this.#fd, line);
      this.bytes += Buffer.byteLength(line);
    } catch (error) {
      this.#writeFailure.abort(fileFailure(this.#path, "written", error));
    }
  }
}
