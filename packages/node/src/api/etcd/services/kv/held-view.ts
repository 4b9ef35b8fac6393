import { Code, EtcdError } from "@quorate/wire/etcd";
import type { RangeView } from "../../../../kv/mvcc/range-view.ts";
import type { Backend } from "../../backend.ts";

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

/** Not etcd's "compacted": the revision was readable when the call began, and the client may have named none. */
export function overtaken(): EtcdError {
  return new EtcdError(
    Code.unavailable,
    "quorate: the store changed too much during the read: retry, read less, or raise --store-max-bytes",
  );
}
