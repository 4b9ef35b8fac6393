/**
 * Histories of client requests and replies, and a checker that decides whether they are
 * linearizable. The format is described in docs/internals/testing/histories.md.
 */
export type * from "./format/operation.ts";
export type * from "./format/verdict.ts";
export { bytesOfHistory, historyBytes } from "./format/history-bytes.ts";
export { HistoryError } from "./format/field-reader.ts";
export { HistoryWriter } from "./format/history-writer.ts";
export { parseHistory } from "./format/parse-history.ts";
export { checkHistory } from "./check-history.ts";
export { formatVerdict } from "./report/format-verdict.ts";
