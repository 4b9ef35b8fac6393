/**
 * The row format of traces, which record a node's Raft events. The daemon writes traces and the CLI
 * reads them. This module does no I/O.
 */
export { FROM_ELECTION, FROM_LATEST } from "./trace-starts.ts";
export type { Cells, Row } from "./trace-rows.ts";
export {
  blankBytes,
  contentOf,
  END,
  entriesOf,
  entryOf,
  isEffect,
  messageOf,
  rowsOf,
  TRACE_VERSION,
  writeEntries,
  writeMessage,
} from "./trace-rows.ts";
