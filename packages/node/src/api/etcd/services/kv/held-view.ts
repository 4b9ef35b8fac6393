import { Code, EtcdError } from "@quorate/wire/etcd";
import { LOADING_SNAPSHOT } from "../../../../kv/commands/kv-result.ts";
import type { RangeView, ViewListener } from "../../../../kv/mvcc/range-view.ts";
import type { Backend } from "../../backend.ts";
import { RefusedError } from "../../errors.ts";

/**
 * How long the reply to a delete may retain the deleted records. They count against the store's
 * quota, so they can keep a full store from accepting writes.
 */
const SEND_GRACE_MS = 3000;
const NO_LISTENER = { onRetained: (): void => undefined, onLost: (): void => undefined };

/**
 * Opens a read view, which is how this API reads the member's own store.
 * @throws EtcdError `Unavailable`, which clients retry, while the member loads a snapshot.
 */
export function openView({ parts }: Backend, listener: ViewListener): RangeView {
  if (parts.store.isLoading) throw new RefusedError(parts.service.refuse(1, LOADING_SNAPSHOT));
  return parts.store.openView(listener);
}

/**
 * Calls `use` with a read view, which keeps the current revision readable even if that revision is
 * compacted meanwhile. The store may still invalidate the view, for example to free space.
 * A view can also pin individual records, which keeps them in memory. The `use` callback must not
 * do that.
 */
export async function withHeldView<Result>(
  backend: Backend,
  use: (view: RangeView) => Promise<Result>,
): Promise<Result> {
  const view = openView(backend, NO_LISTENER);
  view.holdWithin(backend.parts.payloadMaxBytes());
  try {
    return await use(view);
  } finally {
    // `close` is a generator that unpins records in steps. Nothing is pinned, so one step finishes
    // it.
    view.close().next();
  }
}

/**
 * Runs `send`, and limits how long a slow client can keep the store from freeing records. After
 * `SEND_GRACE_MS`, the store may invalidate `view` to make space for writes. Any records that the
 * reply has pinned then count against the node's memory budget.
 */
export async function withSendGracePeriod<Result>(
  { parts }: Backend,
  view: RangeView,
  send: () => Promise<Result>,
): Promise<Result> {
  const timer = parts.clock.after(SEND_GRACE_MS, () => view.yieldToWrites(parts.payloadMaxBytes()));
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
