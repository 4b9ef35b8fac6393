/* etcd's recipe for locks and elections: the contender with the oldest key has its turn. */
import type { ClientCalls } from "../client-calls.ts";
import { JoinedSignal } from "../joined-signal.ts";
import { atDeadline } from "../long-timer.ts";
import type { RequestLimits } from "../options-argument.ts";
import { RequestError } from "../request-error.ts";
import { Contenders, isCompacted } from "./contenders.ts";
import { type ClientLease, type Lease, leaseLost } from "./lease.ts";
import type { LeaseCalls } from "./lease-calls.ts";
import type { Reads } from "./reads.ts";
import type { Watches } from "./watches.ts";
import type { Writes } from "./writes.ts";

/** What a turn is made of. */
export interface TurnParts {
  readonly calls: ClientCalls;
  readonly reads: Reads;
  readonly writes: Writes;
  readonly watches: Watches;
  readonly leases: LeaseCalls;
}

export interface TurnOptions {
  readonly name: Uint8Array;
  readonly value: Uint8Array;
  readonly ttlMs: number;
  /** Of the wait. */
  readonly limits: RequestLimits;
}

/** A key that is the oldest below its name, for as long as its lease lives. */
export interface Turn {
  readonly key: Uint8Array;
  /** The create revision of the key: higher than that of everybody who had a turn before. */
  readonly token: number;
  readonly lease: Lease;
}

/** A lock that is released sooner is spared the watch on its own key. The watch misses nothing by the delay. */
const GUARD_DELAY_MS = 50;

/** Fulfilled when it is this client's turn. Whoever gives up leaves nothing behind that others wait for. */
export async function takeTurn(parts: TurnParts, options: TurnOptions): Promise<Turn> {
  const { limits, ttlMs } = options;
  const { calls, leases } = parts;
  const timeoutMs = Math.min(limits.timeoutMs, calls.timeoutMs);
  const { signal } = limits;
  const lease = await leases.grant(ttlMs, signal === null ? { timeoutMs } : { timeoutMs, signal });
  const waiting = new JoinedSignal(signal, lease.signal);
  const timer = atDeadline(calls.context.platform.stack, limits.timeoutMs, () => {
    const message = `it was somebody else's turn for ${limits.timeoutMs} ms`;
    waiting.abort(new RequestError("timeout", "notApplied", { message }));
  });
  try {
    return await waitForTurn(parts, options, lease, waiting.signal);
  } catch (error) {
    const { reason } = waiting.signal as { readonly reason: unknown };
    waiting.release();
    // Others need not wait until it ends by its time.
    void lease[Symbol.asyncDispose]();
    throw reason instanceof RequestError ? reason : error;
  } finally {
    timer.cancel();
    waiting.release();
  }
}

async function waitForTurn(
  parts: TurnParts,
  { name, value }: TurnOptions,
  lease: ClientLease,
  signal: AbortSignal,
): Promise<Turn> {
  const queue = new Contenders(name);
  const key = queue.keyOf(lease.id);
  const limits = { timeoutMs: Infinity, signal };
  const { revision: token } = await parts.writes.put(key, value, { ...limits, lease });
  const turn = { key, token, lease };
  parts.calls.context.platform.stack.after(GUARD_DELAY_MS, () => void guard(parts, turn)).unref();
  for (;;) {
    // One reading tells both whether this key is still there and who is before it.
    const { contenders, revision } = await queue.read(parts.reads, limits);
    const place = contenders.findIndex(
      (one) => one.createRevision === token && key.equals(one.key),
    );
    if (place === -1 || lease.signal.aborted) throw goneError();
    const older = contenders[place - 1];
    if (older === undefined) return turn;
    await untilWithdrawn(parts.watches, older, { startRevision: revision + 1, signal });
  }
}

/** Ends the lease, and with it the turn, as soon as its key is deleted or loses the lease. */
async function guard(
  { reads, watches }: TurnParts,
  { key, token, lease }: Turn & { readonly lease: ClientLease },
): Promise<void> {
  const { signal } = lease;
  try {
    for (let revision = token; !signal.aborted;) {
      const own = { key, lease: lease.id };
      if (await untilWithdrawn(watches, own, { startRevision: revision + 1, signal })) break;
      const now = await reads.list(key, { keysOnly: true, timeoutMs: Infinity, signal });
      const [found] = now.kvs;
      if (found?.createRevision !== token || found.lease !== lease.id) break;
      ({ revision } = now);
    }
  } catch {
    // The lease has ended, or the client is overloaded: the lease's own checks remain.
    return;
  }
  if (signal.aborted) return;
  lease.end(leaseLost(`the key ${Buffer.from(key).toString()} was deleted, or lost its lease`));
  await lease[Symbol.asyncDispose]();
}

/** True: the key was deleted, or put without its lease. False: its changes are compacted; read it again. */
async function untilWithdrawn(
  watches: Watches,
  { key, lease }: { readonly key: Uint8Array; readonly lease: string | null },
  options: { readonly startRevision: number; readonly signal: AbortSignal },
): Promise<boolean> {
  try {
    for await (const { events } of watches.watch(key, options)) {
      if (events.some(({ type, kv }) => type === "delete" || kv.lease !== lease)) return true;
    }
  } catch (error) {
    if (!isCompacted(error)) throw error;
  }
  return false;
}

function goneError(): RequestError {
  return leaseLost("its lease ended, or somebody deleted its key, while it waited for its turn");
}
