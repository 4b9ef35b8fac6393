import type { LeaseId } from "../../protocol/store.ts";
import type { StackTimer } from "../../net/index.ts";
import { callRequest } from "../call-request.ts";
import type { ClientCalls, ClientPart } from "../client-calls.ts";
import type { RequestOptions } from "../client-options.ts";
import type { ClientPlatform } from "../client-platform.ts";
import { afterLong } from "../long-timer.ts";
import { RequestError } from "../request-error.ts";
import type { LeaseCalls, TimeToLive, TimeToLiveOptions } from "./lease-calls.ts";

/** The part of its time after which a lease is kept alive again. */
const KEEP_PART = 1 / 3;
/** Some systems report their uptime in whole seconds. A larger gap between the two clocks is a suspension. */
const SUSPENSION_MIN_MS = 1500;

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
   * `leaseNotFound`, whose `cause` is `historyChanged` after a rebuild or a restore. Read
   * `lease.signal.aborted` before what needs the lease: it is right even after this process was stopped.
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

/** A request that gave a lease its whole time. */
interface Renewal {
  readonly ttlMs: number;
  /** When the request was sent, on this client's clock: the time began no earlier. */
  readonly sinceMs: number;
  /** {@link clockGapOf} at that moment. */
  readonly clockGapMs: number;
}

export interface GrantedLease extends Renewal {
  readonly id: LeaseId;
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
  /** Uptime minus the stack's clock when {@link #endsAtMs} was set. It grows while the machine is suspended. */
  #clockGapMs = 0;
  #end: StackTimer | null = null;
  #next: StackTimer | null = null;
  #isKeeping = false;
  #revoked: Promise<void> | null = null;

  constructor(calls: ClientCalls, leases: LeaseCalls, lease: GrantedLease) {
    this.#calls = calls;
    this.#leases = leases;
    this.id = lease.id;
    this.ttlMs = lease.ttlMs;
    calls.add(this);
    this.#renew(lease);
    if (lease.keepAlive) this.#keepAfter(lease.sinceMs);
  }

  get signal(): AbortSignal {
    const { signal } = this.#controller;
    // A process that was stopped may come here before its timers do.
    if (!signal.aborted) this.#expireIfDue();
    return signal;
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

  historyChanged(cause: RequestError): void {
    this.end(leaseLost(`lease ${this.id} is over: ${cause.message}`, cause));
  }

  #nowMs(): number {
    return this.#calls.context.platform.stack.nowMs();
  }

  #renew({ sinceMs, ttlMs, clockGapMs }: Renewal): void {
    this.#endsAtMs = sinceMs + ttlMs;
    this.#clockGapMs = clockGapMs;
    this.#end?.cancel();
    this.#end = this.#after(this.#endsAtMs - this.#nowMs(), () => {
      // After a blocked event loop, timers run before the sockets are read: the renewal may be waiting there.
      if (this.#isKeeping) {
        this.#end = this.#calls.context.platform.stack.soon(() => this.#expire());
      } else this.#expire();
    });
  }

  #expireIfDue(): void {
    const suspendedMs = clockGapOf(this.#calls.context.platform) - this.#clockGapMs;
    const nowMs = this.#nowMs() + (suspendedMs >= SUSPENSION_MIN_MS ? suspendedMs : 0);
    if (nowMs >= this.#endsAtMs) this.#expire();
  }

  #expire(): void {
    this.end(leaseLost(`lease ${this.id} was not kept alive for ${this.ttlMs} ms`));
  }

  /** Counts from the request, as the lease's time does: a busy program reads the reply late. */
  #keepAfter(sentAtMs: number): void {
    const delayMs = sentAtMs + this.ttlMs * KEEP_PART - this.#nowMs();
    if (delayMs <= 0) void this.#keep();
    else this.#next = this.#after(delayMs, () => void this.#keep());
  }

  /** One call at a time, which goes on for as long as the lease may be alive. */
  async #keep(): Promise<void> {
    const { platform } = this.#calls.context;
    let sent = { sinceMs: this.#nowMs(), clockGapMs: this.#clockGapMs };
    const request = callRequest("LeaseKeepAlive", {
      verb: "keep-alive",
      say: () => {
        sent = { sinceMs: this.#nowMs(), clockGapMs: clockGapOf(platform) };
        return { leaseId: this.id };
      },
      read: ({ ttlMs }) => ({ ttlMs }),
    });
    const leftMs = Math.max(1, this.#endsAtMs - sent.sinceMs);
    this.#isKeeping = true;
    try {
      const { ttlMs } = await this.#calls.callAnyway(
        { timeoutMs: leftMs, signal: this.#controller.signal },
        { ...request, attemptOfMs: Math.min(this.#calls.timeoutMs, leftMs) },
      );
      if (ttlMs === 0) this.end(leaseLost(`lease ${this.id} is over`));
      else if (!this.#controller.signal.aborted) this.#renew({ ...sent, ttlMs });
    } catch {
      // The timer of its end reports the loss, unless a later call is answered before.
      sent = { ...sent, sinceMs: this.#nowMs() };
    }
    this.#isKeeping = false;
    if (!this.#controller.signal.aborted) this.#keepAfter(sent.sinceMs);
  }

  /** It alone does not keep the program running; the client's connections do. */
  #after(delayMs: number, fn: () => void): StackTimer {
    const timer = afterLong(this.#calls.context.platform.stack, Math.max(0, delayMs), fn);
    timer.unref();
    return timer;
  }
}

/** The abort reason of a lease that expired or was revoked. */
export function leaseLost(message: string, cause?: RequestError): RequestError {
  return new RequestError("leaseNotFound", "notApplied", { message, cause });
}

/** Linux stops the monotonic clock while the machine is suspended, so this grows by each suspension. */
export function clockGapOf({ uptimeMs, stack }: ClientPlatform): number {
  return uptimeMs === undefined ? 0 : uptimeMs() - stack.nowMs();
}
