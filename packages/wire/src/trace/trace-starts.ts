import type { TracePage } from "../protocol/requests/lab.ts";

/*
 * Special start positions that a trace reader can send instead of a previous page's. No process has
 * these boot ids, so a node that does not know them starts at its oldest page.
 */
type TraceCursor = Pick<TracePage, "bootId" | "position">;

/** Shortly before the node last entered a term or became the leader. */
export const FROM_ELECTION: TraceCursor = { bootId: "election", position: 0 };

/** Shortly before the end. */
export const FROM_LATEST: TraceCursor = { bootId: "latest", position: 0 };
