import type { LeaseId } from "../../store.ts";
import type { StackTimer } from "../../net/index.ts";
import { callRequest } from "../call-request.ts";
import type { ClientCalls, ClientPart } from "../client-calls.ts";
import type { RequestOptions } from "../client-options.ts";
import { afterLong } from "../long-timer.ts";
import { RequestError } from "../request-error.ts";
import type { LeaseCalls, TimeToLive, TimeToLiveOptions } from "./lease-calls.ts";

/** The part of its time after which a lease is kept alive again. */
const KEEP_PART = 1 / 3;

/**
 * A lease of this client: keys that were put with it are deleted when it ends. It is kept alive in the
 * background until it is revoked or the client is closed.
 */
export interface Lease extends AsyncDisposable {
  readonly id: LeaseId;
  /** It ends when nobody has kept it alive for this long, in ms, by the cluster's clock. */
  readonly ttlMs: number;
  /**
   * Aborts when the lease is over, and as soon as this client cannot know any more that it is not: when
   * `ttlMs` have passed since it sent the last keep-alive that was answered. Its reason is a RequestError
   * `leaseNotFound`. Read `lease.signal.aborted` before what needs the lease: it is right even where this
   * process was stopped for a while.
   */
  readonly signal: AbortSignal;
  /**
   * Ends it and deletes its keys, as one change. Fulfilled, too, where it is over already. After a
   * failure it is no longer kept alive, and the call may be repeated.
   */
  revoke(options?: RequestOptions): Promise<void>;
  /** The time that it has left, as the cluster counts it. */
  timeToLive(options?: TimeToLiveOptions): Promise<TimeToLive>;
  /** As `revoke`, but never fails: without an answer the lease ends by its time. */
  [Symbol.asyncDispose](): Promise<void>;
}

export interface GrantedLease {
  readonly id: LeaseId;
  readonly ttlMs: number;
  /** When its time began at the latest, on this client's clock. */
  readonly sinceMs: number;
  /** Whether it is kept alive in the background. */
  readonly keepAlive: boolean;
}

export class ClientLease implements Lease, ClientPart {
  readonly id: LeaseId;
  readonly ttlMs: number;
  readonly #calls: ClientCalls;
  readonly #leases: LeaseCalls;
  readonly #controller: AbortController = new AbortController();
  #endsAtMs = 0;
  #end: StackTimer | null = null;
  #next: StackTimer | null = null;
  #revoked: Promise<void> | null = null;

  constructor(calls: ClientCalls, leases: LeaseCalls, lease: GrantedLease) {
    this.#calls = calls;
    this.#leases = leases;
    this.id = lease.id;
    this.ttlMs = lease.ttlMs;
    calls.add(this);
    this.#renew(lease.sinceMs, lease.ttlMs);
    if (lease.keepAlive) this.#keepLater();
  }

  get signal(): AbortSignal {
    // A process that was stopped may come here before its timers do.
    if (this.#nowMs() >= this.#endsAtMs) this.#expire();
    return this.#controller.signal;
  }

  revoke(options: RequestOptions = {}): Promise<void> {
    this.#revoked ??= this.#leases.revoke(this.id, options).catch((error: unknown) => {
      this.#revoked = null;
      throw error;
    });
    // From now on it may end at any moment.
    this.end(leaseLost(`lease ${this.id} was given back`));
    return this.#revoked;
  }

  timeToLive(options: TimeToLiveOptions = {}): Promise<TimeToLive> {
    return this.#leases.timeToLive(this.id, options);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.revoke().catch(() => undefined);
  }

  end(reason: RequestError): void {
    this.#end?.cancel();
    this.#next?.cancel();
    this.#calls.remove(this);
    this.#controller.abort(reason);
  }

  #nowMs(): number {
    return this.#calls.context.platform.stack.nowMs();
  }

  #renew(sinceMs: number, ttlMs: number): void {
    this.#endsAtMs = sinceMs + ttlMs;
    this.#end?.cancel();
    this.#end = this.#after(this.#endsAtMs - this.#nowMs(), () => this.#expire());
  }

  #expire(): void {
    this.end(leaseLost(`lease ${this.id} was not kept alive for ${this.ttlMs} ms`));
  }

  #keepLater(): void {
    this.#next = this.#after(this.ttlMs * KEEP_PART, () => void this.#keep());
  }

  /** One call at a time, which goes on for as long as the lease may be alive. */
  async #keep(): Promise<void> {
    let sentAtMs = this.#nowMs();
    const request = callRequest("LeaseKeepAlive", {
      verb: "keep-alive",
      say: () => {
        sentAtMs = this.#nowMs();
        return { leaseId: this.id };
      },
      read: ({ ttlMs }) => ({ ttlMs }),
    });
    const limits = {
      timeoutMs: Math.max(1, this.#endsAtMs - sentAtMs),
      signal: this.#controller.signal,
    };
    try {
      const { ttlMs } = await this.#calls.callAnyway(limits, {
        ...request,
        attemptOfMs: Math.min(this.#calls.timeoutMs, limits.timeoutMs),
      });
      if (ttlMs === 0) this.end(leaseLost(`lease ${this.id} is over`));
      else this.#renew(sentAtMs, ttlMs);
    } catch {
      // The timer of its end tells, unless a later call is answered before.
    }
    if (!this.#controller.signal.aborted) this.#keepLater();
  }

  /** It alone does not keep the program running; the client's connections do. */
  #after(delayMs: number, fn: () => void): StackTimer {
    const timer = afterLong(this.#calls.context.platform.stack, Math.max(0, delayMs), fn);
    timer.unref();
    return timer;
  }
}

/** Whoever needed the lease has nothing by it any more. */
function leaseLost(message: string): RequestError {
  return new RequestError("leaseNotFound", "notApplied", { message });
}
