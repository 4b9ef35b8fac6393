/**
 * Histories of client requests and replies, and a checker that decides whether they are
 * linearizable. The format is described in docs/internals/testing/histories.md.
 */
export type * from "./operation.ts";
export type * from "./verdict.ts";
export { bytesOfHistory, historyBytes } from "./history-bytes.ts";
export { HistoryError, type HistoryErrorCode } from "./history-error.ts";
export { formatOperation, HistoryWriter } from "./history-writer.ts";
export { parseHistory } from "./parse-history.ts";
export { checkHistory } from "./check-history.ts";
export { describeOperation } from "./describe-operation.ts";
export { formatVerdict } from "./format-verdict.ts";
