import type { HistoryHeader, Operation } from "./operation.ts";

/** Formats an operation as one line of a history, without the line feed. */
function formatOperation(operation: Operation): string {
  return JSON.stringify(operation);
}

/**
 * Writes a history as NDJSON to a sink, one line at a time: the header on construction, and each
 * operation when it is appended. It does no buffering or I/O itself, so the destination and
 * durability are up to the sink.
 */
export class HistoryWriter {
  readonly #sink: (text: string) => unknown;
  #operations = 0;

  constructor(sink: (text: string) => unknown, header: HistoryHeader = { history: 1 }) {
    this.#sink = sink;
    sink(`${JSON.stringify(header)}\n`);
  }

  /** Operations appended so far. */
  get operations(): number {
    return this.#operations;
  }

  append(operation: Operation): void {
    this.#operations++;
    this.#sink(`${formatOperation(operation)}\n`);
  }
}
