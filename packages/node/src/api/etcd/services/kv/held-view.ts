import { Code, EtcdError } from "@quorate/wire/etcd";
import type { RangeView } from "../../../../kv/mvcc/range-view.ts";
import type { Backend } from "../../backend.ts";

/**
 * How long the reply to a delete may retain its records, and so keep a full store from accepting
 * writes.
 */
const SEND_GRACE_MS = 3000;
const NO_LISTENER = { onRetained: (): void => undefined, onLost: (): void => undefined };

/** Runs `use` with a view that keeps the current revision readable, unless it is lost. It must pin nothing. */
export async function withHeldView<Result>(
  { parts }: Backend,
  use: (view: RangeView) => Promise<Result>,
): Promise<Result> {
  const view = parts.store.openView(NO_LISTENER);
  view.holdWithin(parts.storeMaxBytes);
  try {
    return await use(view);
  } finally {
    // Without pins, that takes one step.
    view.close().next();
  }
}

/**
 * Runs `send`, whose pace a client sets. After a grace period, which progress does not extend, `view` gives way
 * to writes. Once it is lost, the records that the reply has pinned count against the memory budget.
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

/** Not etcd's "compacted": the revision was readable when the call began, and the client may have named none. */
export function viewLostError(): EtcdError {
  return new EtcdError(
    Code.unavailable,
    "quorate: the store changed too much during the read: retry, read less, or raise the nodes' setting store-max-bytes",
  );
}
