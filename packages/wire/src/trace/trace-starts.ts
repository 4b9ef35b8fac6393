import type { TracePage } from "../protocol/requests/lab.ts";

/*
 * A node's trace of Raft events is read page by page, and the reader normally sends back the
 * previous page's cursor. The special cursors here select a starting point instead. Their `bootId`
 * matches no real process, so a node that does not support them starts at its oldest page.
 */
type TraceCursor = Pick<TracePage, "bootId" | "position">;

/** Starts reading shortly before the node last entered a term or became the leader. */
export const FROM_ELECTION: TraceCursor = { bootId: "election", position: 0 };

/** Starts reading shortly before the end of the trace. */
export const FROM_LATEST: TraceCursor = { bootId: "latest", position: 0 };
