import type { TracePage } from "../protocol/requests/lab.ts";

/*
 * Where a reader may start, in place of a previous page. No process has such a boot id, so a node
 * that does not know them starts at its oldest page.
 */
type Start = Pick<TracePage, "bootId" | "position">;

/** Shortly before the node last entered a term or became the leader. */
export const FROM_ELECTION: Start = { bootId: "election", position: 0 };

/** Shortly before the end. */
export const FROM_LATEST: Start = { bootId: "latest", position: 0 };
