/** The rows of a trace, which the daemon writes and the CLI reads. Pure. */
export { FROM_ELECTION, FROM_LATEST } from "./trace-starts.ts";
export type { Cell, Cells, Row } from "./trace-rows.ts";
export {
  blankBytes,
  contentOf,
  END,
  entryOf,
  isEffect,
  messageOf,
  rowsOf,
  TRACE_VERSION,
  writeEntries,
  writeMessage,
} from "./trace-rows.ts";
