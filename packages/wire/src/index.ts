export type { ClusterId, Incarnation, LogIndex, NodeId, OriginId, RequestId, Term } from "./ids.ts";
export { isIdentifier } from "./ids.ts";
export type {
  Configuration,
  EntryId,
  EntryKind,
  Founder,
  LogEntry,
  MemberAddress,
  Origin,
} from "./log-entry.ts";
export { configurationOf } from "./log-entry.ts";
export type * from "./raft-messages.ts";
export { FRAGMENTS_CAPABILITY } from "./fragment.ts";
export type { ConnectionRole, Hello, HelloRefusalCode, HelloRefused } from "./hello.ts";
export {
  HELLO_REFUSAL_CODES,
  HISTORY_CAPABILITY,
  LAB_CAPABILITY,
  ORIGIN_CAPABILITY,
  PROTOCOL_VERSION,
  SHARED_ENTRIES_CAPABILITY,
  STORE_CAPABILITY,
} from "./hello.ts";
export type { Epoch, HistoryUpdate } from "./history-update.ts";
export { EPOCHS_MAX } from "./history-update.ts";
export type * from "./client-messages.ts";
export type * from "./store.ts";
export * from "./aimed-fault.ts";
export { NODE_EVENT_KINDS } from "./node-event.ts";
export { CONNECTION_REQUEST_ID, REQUEST_ERROR_CODES } from "./requests/error-reply.ts";
export type { MessageOf, MessageType, WireMessage } from "./wire-message.ts";
export { decodeBody, encodeFrame, isClientRequest, isRaftMessage } from "./codec/index.ts";
export { CLIENT_REQUESTS } from "./requests/index.ts";
export type { Permission } from "./requests/definition.ts";
export type { ReplyTo, RequestAnsweredBy } from "./requests/index.ts";
export { decodeConfiguration, encodeConfiguration } from "./codec/configuration.ts";
export { isLeaseId } from "./codec/records.ts";
export { decodeTransaction, encodeTransaction } from "./codec/transaction.ts";
export {
  checksumOfEnd,
  decodeEntries,
  decodeKeptEntries,
  encodeEntries,
  encodeEntriesInto,
  EntryWriter,
  visitRecords,
} from "./codec/entries.ts";
export { isLasting, LASTING_MIN_BYTES, markLasting } from "./lasting-memory.ts";
export { FrameDecoder } from "./frame.ts";
export type { DecodeErrorCode, EncodeErrorCode, FrameErrorCode } from "./errors.ts";
export { DecodeError, EncodeError, FrameError, QuorateError } from "./errors.ts";
export {
  APPEND_ENTRIES_MAX_BYTES,
  BODY_VALUES_MAX,
  ENTRY_DATA_MAX_BYTES,
  FAULTS_TTL_MAX_MS,
  FRAME_BODY_MAX_BYTES,
  FRAME_PREFIX_BYTES,
  HELLO_BODY_MAX_BYTES,
  KEY_MAX_BYTES,
  NESTING_MAX_DEPTH,
  VALUE_MAX_BYTES,
} from "./limits.ts";
export { SOFTWARE_VERSION } from "./software-version.ts";
export { copyShared, unclearedBytes } from "./bytes.ts";
export { SequenceMap } from "./sequence-map.ts";
