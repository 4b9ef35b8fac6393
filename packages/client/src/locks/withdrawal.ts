/*
 * Each client that holds or waits for a lock has a key, attached to its lease. These functions
 * watch such a key. The client counts as withdrawn from the lock once the key is deleted or
 * detached from the lease.
 */
import type { RequestError } from "../runtime/request-error.ts";
import { isDenied } from "../security/denial.ts";
import { isCompacted } from "./contenders.ts";
import { leaseLostError } from "../store/lease.ts";
import type { Ticket } from "./wait-queue.ts";
import type { Reads } from "../store/reads.ts";
import type { HolderLease } from "./holder-lease.ts";
import type { Watch } from "../store/watch-options.ts";
import type { Watches } from "../store/watch.ts";

/**
 * Marks the lease and its lock as lost once the holder's key is deleted or detached from the lease.
 * `token` is the key's create revision. `seenRevision` is a revision at which the key was known to
 * exist.
 */
export async function monitorHolderKey(
  { reads, watches }: { readonly reads: Reads; readonly watches: Pick<Watches, "watch"> },
  { key, token, lease }: Ticket & { readonly lease: HolderLease },
  seenRevision: number,
): Promise<void> {
  const { signal } = lease;
  try {
    for (let revision = seenRevision; !signal.aborted;) {
      const watch = watches.watch(key, { startRevision: revision + 1, signal }, "leader");
      if (await untilWithdrawn(watch, lease.id)) break;
      const current = await reads.list(key, { keysOnly: true, timeoutMs: Infinity, signal });
      const [found] = current.kvs;
      if (found?.createRevision !== token || found.lease !== lease.id) break;
      ({ revision } = current);
    }
  } catch (error) {
    // Give up the lock if access is denied: a holder that cannot watch its key would not notice
    // losing it.
    if (isDenied(error)) await lease.markLost(error);
    // Any other error means that the lease has ended or the client is overloaded. Just stop
    // watching: the lease detects its own loss independently.
    return;
  }
  if (!signal.aborted) await lease.markLost(keyLostError(key));
}

export function keyLostError(key: Uint8Array): RequestError {
  return leaseLostError(
    `the key ${Buffer.from(key).toString()} was deleted or detached from its lease`,
  );
}

/**
 * Resolves with true once the watched key is deleted, or written without its lease. Resolves with
 * false if its history was compacted, in which case the caller must read the key again.
 */
export async function untilWithdrawn(watch: Watch, lease: string | null): Promise<boolean> {
  try {
    for await (const { events } of watch) {
      if (events.some(({ type, kv }) => type === "delete" || kv.lease !== lease)) return true;
    }
  } catch (error) {
    if (!isCompacted(error)) throw error;
  }
  return false;
}
