/*
 * A grant and a revocation each take a log entry of their own, while a delete shares one with other
 * writes. So a client that takes a lock in a loop passes its lease from one turn to the next.
 */
import type { StackTimer } from "@quorate/wire/net";
import type { LeaseId } from "@quorate/wire";
import {
  addAbortListener,
  expiringAbortController,
  removeAbortListener,
} from "../runtime/abort-listeners.ts";
import { callRequest } from "../connection/call-request.ts";
import type { ClientCalls } from "../connection/client-calls.ts";
import type { RequestOptions } from "../connection/client-options.ts";
import { PassedOptions, REQUEST_OPTIONS } from "../arguments/options-argument.ts";
import type { RequestError } from "../runtime/request-error.ts";
import { awaitDisposal } from "../store/disposal.ts";
import { type ClientLease, leaseLost } from "../store/lease.ts";
import type { LeaseCalls } from "../store/lease-calls.ts";
import type { Writes } from "../store/writes.ts";
import type { OrDefault } from "../arguments/or-default.ts";

/** A turn that begins this soon after a release is part of a loop. A lease waits this long for one. */
const REPEAT_MS = 100;

interface LeaseParts {
  readonly calls: ClientCalls;
  readonly writes: Writes;
  readonly leases: LeaseCalls;
}

interface Spare {
  readonly ttlMs: number;
  readonly lease: ClientLease;
  readonly timer: StackTimer;
}

/** The leases that one client's turns have left behind, with no keys attached. */
class SpareLeases {
  readonly #calls: ClientCalls;
  readonly #spares = new Set<Spare>();
  #releasedAtMs = -Infinity;

  constructor(calls: ClientCalls) {
    this.#calls = calls;
  }

  get isLooping(): boolean {
    return this.#calls.context.platform.stack.nowMs() - this.#releasedAtMs < REPEAT_MS;
  }

  released(): void {
    this.#releasedAtMs = this.#calls.context.platform.stack.nowMs();
  }

  /** `ttlMs` is the TTL that was asked for, which the cluster may have raised. */
  add(lease: ClientLease, ttlMs: number): void {
    const timer = this.#calls.context.platform.stack.after(REPEAT_MS, () => {
      this.#spares.delete(spare);
      // A request after a restore would use up the error that notifies the program of it.
      if (!lease.signal.aborted) void lease[Symbol.asyncDispose]();
    });
    timer.unref();
    const spare = { ttlMs, lease, timer };
    this.#spares.add(spare);
  }

  take(ttlMs: number): ClientLease | null {
    for (const spare of this.#spares) {
      if (spare.ttlMs !== ttlMs || spare.lease.signal.aborted) continue;
      this.#spares.delete(spare);
      spare.timer.cancel();
      return spare.lease;
    }
    return null;
  }
}

const sparesOf = new WeakMap<LeaseParts, SpareLeases>();

/** One turn's use of a lease. Its signal aborts when the turn ends, even if the lease lives on. */
export class HolderLease {
  readonly id: LeaseId;
  readonly #parts: LeaseParts;
  readonly #spares: SpareLeases;
  readonly #lease: ClientLease;
  readonly #ttlMs: number;
  readonly #controller: AbortController = expiringAbortController(
    () => void this.#lease.signal.aborted,
  );
  #mayPassOn: boolean;
  #released: Promise<void> | null = null;

  static async take(
    parts: LeaseParts,
    ttlMs: number,
    options: OrDefault<RequestOptions>,
  ): Promise<HolderLease> {
    const spares = sparesOf.get(parts) ?? new SpareLeases(parts.calls);
    sparesOf.set(parts, spares);
    const { isLooping } = spares;
    const lease = spares.take(ttlMs) ?? (await parts.leases.grant(ttlMs, options));
    return new HolderLease(parts, { spares, lease, ttlMs, isLooping });
  }

  private constructor(
    parts: LeaseParts,
    use: { spares: SpareLeases; lease: ClientLease; ttlMs: number; isLooping: boolean },
  ) {
    this.id = use.lease.id;
    this.#parts = parts;
    this.#spares = use.spares;
    this.#lease = use.lease;
    this.#ttlMs = use.ttlMs;
    this.#mayPassOn = use.isLooping;
    const { signal } = use.lease;
    if (signal.aborted) this.#onLeaseEnd();
    else addAbortListener(signal, this.#onLeaseEnd);
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Whether the lease ended because no keep-alive succeeded in time. */
  get hasTimedOut(): boolean {
    return this.signal.aborted && this.#lease.hasTimedOut;
  }

  /**
   * Makes `release` revoke the lease. The key is named after the lease, so a program that has seen
   * the key may rely on it never coming back, or may have attached keys of its own.
   */
  preventReuse(): void {
    this.#mayPassOn = false;
  }

  /** Ends the turn and its lease. Does nothing once the turn is being released. */
  async lose(reason: RequestError): Promise<void> {
    if (this.#released !== null) return;
    this.#lease.end(reason);
    await this.#lease[Symbol.asyncDispose]();
  }

  /** Ends the turn, whose key may or may not exist. */
  revoke(options: OrDefault<RequestOptions> = {}): Promise<void> {
    return this.#lease.revoke(options);
  }

  /** Like {@link revoke}, but outlasts an outage, and never rejects. */
  async abandon(): Promise<void> {
    // Then its revocation is already in flight.
    if (this.hasTimedOut) return;
    await this.revoke().catch(() => this.#revokeOnceReachable());
  }

  /** Waits briefly for a request that ends the turn. Never rejects. */
  awaitDisposal(release: Promise<void>): Promise<void> {
    return awaitDisposal(this.#parts.calls.context, release);
  }

  /** Ends the turn, whose key is `key`. If this fails, the lease is no longer kept alive. */
  release(key: Uint8Array, options: OrDefault<RequestOptions> = {}): Promise<void> {
    if (this.#released !== null) return this.#released;
    const isPassedOn = this.#mayPassOn && !this.signal.aborted;
    const reason = leaseLost(`the key ${Buffer.from(key).toString()} was released by this client`);
    const request = isPassedOn ? this.#passOn(key, options, reason) : this.revoke(options);
    const released = request.then(
      () => this.#spares.released(),
      (error: unknown) => {
        this.#released = null;
        throw error;
      },
    );
    this.#released = released;
    // Last, so that a listener which calls `release` joins this call.
    this.#controller.abort(reason);
    return released;
  }

  async #passOn(
    key: Uint8Array,
    options: OrDefault<RequestOptions>,
    reason: RequestError,
  ): Promise<void> {
    removeAbortListener(this.#lease.signal, this.#onLeaseEnd);
    try {
      void new PassedOptions(options, REQUEST_OPTIONS);
      const { deleted } = await this.#parts.writes.delete(key, options);
      // If the key was gone, somebody may have revoked the lease.
      if (deleted) this.#spares.add(this.#lease, this.#ttlMs);
      else void this.#lease[Symbol.asyncDispose]();
    } catch (error) {
      this.#lease.end(reason);
      throw error;
    }
  }

  readonly #onLeaseEnd = (): void => {
    this.#controller.abort(this.#lease.signal.reason);
    if (this.#lease.hasTimedOut) void this.#revokeOnceReachable();
  };

  /**
   * The cluster keeps a lease through an outage, so a turn that was given up meanwhile would block the
   * queue afterwards. Unlike a program's requests, this one does not use up the report of a new lineage.
   */
  async #revokeOnceReachable(): Promise<void> {
    const request = callRequest("LeaseRevoke", {
      verb: "lease revocation",
      fields: () => ({ leaseId: this.id, session: null }),
      read: () => true,
    });
    try {
      await this.#parts.calls.callUnthrottled({ timeoutMs: Infinity, signal: null }, request);
    } catch {
      // The lease has already ended, or will expire.
    }
  }
}
