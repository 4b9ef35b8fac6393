import { Code, EtcdError } from "@quorate/wire/etcd";
import type { RangeView } from "../../../../kv/mvcc/range-view.ts";
import type { Backend } from "../../backend.ts";

/**
 * How long the reply to a delete may retain the deleted records. They count against the store's
 * quota, so they can keep a full store from accepting writes.
 */
const SEND_GRACE_MS = 3000;
const NO_LISTENER = { onRetained: (): void => undefined, onLost: (): void => undefined };

/**
 * Runs `use` with a read view that keeps the current revision readable, unless the store
 * invalidates the view. `use` must not pin records in it.
 */
export async function withHeldView<Result>(
  { parts }: Backend,
  use: (view: RangeView) => Promise<Result>,
): Promise<Result> {
  const view = parts.store.openView(NO_LISTENER);
  view.holdWithin(parts.storeMaxBytes);
  try {
    return await use(view);
  } finally {
    // Closing is incremental, but takes only one step when no records are pinned.
    view.close().next();
  }
}

/**
 * Runs `send`, which proceeds only as fast as the client reads. After a fixed grace period, the
 * store may invalidate `view` to make space for writes. From then on, the records that the reply
 * has pinned count against the memory budget.
 */
export async function whileSending<Result>(
  { parts }: Backend,
  view: RangeView,
  send: () => Promise<Result>,
): Promise<Result> {
  const timer = parts.clock.after(SEND_GRACE_MS, () => view.yieldToWrites(parts.storeMaxBytes));
  try {
    return await send();
  } finally {
    timer.cancel();
  }
}

/**
 * The error for a read whose view was invalidated. etcd's "compacted" would mislead: the revision
 * was readable when the call began, and the client may not have requested a revision at all.
 */
export function viewLostError(): EtcdError {
  return new EtcdError(
    Code.unavailable,
    "quorate: the store changed too much during the read: retry, read less, or raise the nodes' setting store-max-bytes",
  );
}
