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

/** The parts of the client that locks and elections use. */
export interface TurnParts {
  readonly calls: ClientCalls;
  readonly reads: Reads;
  readonly writes: Writes;
  readonly watches: Pick<Watches, "watch">;
  readonly leases: LeaseCalls;
}

export interface TurnOptions {
  /** For error messages. */
  readonly kind: "lock" | "leadership";
  readonly name: Uint8Array;
  readonly value: Uint8Array;
  readonly ttlMs: number;
  /** Applied to the wait. */
  readonly limits: RequestLimits;
}

/** The oldest contender's key. It keeps its turn for as long as its lease lives. */
export interface Turn {
  readonly key: Uint8Array;
  /** The key's create revision, which is higher than that of every earlier holder. */
  readonly token: number;
  readonly lease: Lease;
}

/**
 * A lock that is released sooner needs no watch on its own key. The delayed watch misses nothing.
 */
const GUARD_DELAY_MS = 50;

/**
 * Resolves when it is this client's turn. A client that gives up revokes its lease, so it blocks no
 * others.
 */
export async function takeTurn(parts: TurnParts, options: TurnOptions): Promise<Turn> {
  const { limits, ttlMs } = options;
  const { calls, leases } = parts;
  const timeoutMs = Math.min(limits.timeoutMs, calls.timeoutMs);
  const { signal } = limits;
  const lease = await leases.grant(ttlMs, signal === null ? { timeoutMs } : { timeoutMs, signal });
  const waiting = new JoinedSignal(signal, lease.signal);
  const timer = atDeadline(calls.context.platform.stack, limits.timeoutMs, () => {
    const message = `${describe(options)} was not acquired within ${limits.timeoutMs} ms`;
    waiting.abort(new RequestError("timeout", "notApplied", { message }));
  });
  try {
    return await waitForTurn(parts, options, lease, waiting.signal);
  } catch (error) {
    const { reason } = waiting.signal as { readonly reason: unknown };
    waiting.release();
    // Revoke the lease, so that others need not wait for it to expire.
    void lease[Symbol.asyncDispose]();
    throw reason instanceof RequestError ? reason : error;
  } finally {
    timer.cancel();
    waiting.release();
  }
}

async function waitForTurn(
  parts: TurnParts,
  options: TurnOptions,
  lease: ClientLease,
  signal: AbortSignal,
): Promise<Turn> {
  const queue = new Contenders(options.name);
  const key = queue.keyOf(lease.id);
  const limits = { timeoutMs: Infinity, signal };
  const { revision: token } = await parts.writes.put(key, options.value, { ...limits, lease });
  const turn = { key, token, lease };
  parts.calls.context.platform.stack.after(GUARD_DELAY_MS, () => void guard(parts, turn)).unref();
  for (;;) {
    // One read shows both whether this key still exists and which contender is ahead of it.
    const { contenders, revision } = await queue.read(parts.reads, limits);
    const position = contenders.findIndex(
      (one) => one.createRevision === token && key.equals(one.key),
    );
    if (position === -1 || lease.signal.aborted) throw goneError(options);
    const older = contenders[position - 1];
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
    // The lease has ended, or the client is overloaded. The lease's own checks continue.
    return;
  }
  if (signal.aborted) return;
  lease.end(
    leaseLost(`the key ${Buffer.from(key).toString()} was deleted or detached from its lease`),
  );
  await lease[Symbol.asyncDispose]();
}

/**
 * True if the key was deleted, or put without its lease. False if its history was compacted: read
 * it again.
 */
async function untilWithdrawn(
  watches: TurnParts["watches"],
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

function describe({ kind, name }: TurnOptions): string {
  const quoted = `"${Buffer.from(name).toString()}"`;
  return kind === "lock" ? `the lock ${quoted}` : `leadership of ${quoted}`;
}

function goneError(options: TurnOptions): RequestError {
  return leaseLost(
    `this client's lease ended, or its key was deleted, while it waited for ${describe(options)}`,
  );
}
