import type { LeaseId } from "@quorate/wire";
import { callRequest } from "../connection/call-request.ts";
import type { ClientCalls } from "../connection/client-calls.ts";
import type { RequestOptions } from "../connection/client-options.ts";
import { GRANT_MISREADINGS } from "../arguments/foreign-options.ts";
import { invalidArgument } from "../arguments/invalid-argument.ts";
import { REQUEST_OPTIONS } from "../arguments/known-options.ts";
import { PassedOptions, type RequestLimits } from "../arguments/options-argument.ts";
import { printable } from "../runtime/printable.ts";
import { RequestError } from "../runtime/request-error.ts";
import { HeldLeases } from "./held-leases.ts";
import { ClientLease, clockGapOf } from "./lease.ts";
import type { GrantedLease, TimeToLive, TimeToLiveOptions } from "./lease.ts";
import { leaseArgument, type LeaseReference } from "./lease-argument.ts";
import { limitsLeft } from "./limits-left.ts";

/** A grant that has taken this fraction of its TTL is followed by a keep-alive before it returns. */
const STALE_FRACTION = 1 / 2;

type Renewal = Omit<GrantedLease, "id" | "keepAlive">;

export interface GrantLeaseOptions extends RequestOptions {
  /** Whether the client keeps the lease alive automatically. Default: true. */
  readonly keepAlive?: boolean;
  /** The new lease's id. Fails with `leaseExists` if that is in use. Default: a random one. */
  readonly leaseId?: LeaseId;
}

/** The client's lease requests. */
export class LeaseCalls {
  readonly #calls: ClientCalls;
  readonly #held: HeldLeases;

  constructor(calls: ClientCalls, held: HeldLeases = new HeldLeases(calls)) {
    this.#calls = calls;
    this.#held = held;
  }

  /** The same leases, for a namespace. */
  through(calls: ClientCalls): LeaseCalls {
    return new LeaseCalls(calls, this.#held);
  }

  /** Whether this client has a live lease. */
  get holdsAny(): boolean {
    return !this.#held.isEmpty;
  }

  async grant(ttlMs: number, options: GrantLeaseOptions): Promise<ClientLease> {
    const wantedMs = ttlArgument(ttlMs);
    // Otherwise a put's `lease`, in options that both calls share, would count as a typo of it.
    const chosen = Object.hasOwn(Object(options) as object, "leaseId") ? ["leaseId"] : [];
    const known = [...REQUEST_OPTIONS, "keepAlive", ...chosen];
    const passed = new PassedOptions(options, known, GRANT_MISREADINGS);
    const keepAlive = passed.flag("keepAlive", true);
    const { random, stack } = this.#calls.context.platform;
    const leaseId = leaseArgument("leaseId", passed.get("leaseId") ?? newLeaseId(random));
    const limits = this.#calls.limitsOf(passed);
    const left = limitsLeft(stack, limits);
    const endMs = stack.nowMs() + limits.timeoutMs;
    const isStale = ({ sinceMs, ttlMs: grantedMs }: Renewal): boolean =>
      stack.nowMs() - sinceMs >= grantedMs * STALE_FRACTION;
    let granted = await this.#grant(leaseId, wantedMs, limits);
    // A grant that has waited for the cluster would otherwise return a lease that may have expired.
    while (keepAlive && isStale(granted) && stack.nowMs() < endMs) {
      const renewed = await this.#renewGranted(leaseId, left());
      granted = renewed.ttlMs === 0 ? await this.#grant(leaseId, wantedMs, left()) : renewed;
      if (granted === renewed) break;
    }
    const lease = new ClientLease(this.#calls, this, { id: leaseId, ...granted, keepAlive });
    this.#held.add(lease);
    return lease;
  }

  #grant(leaseId: LeaseId, ttlMs: number, limits: RequestLimits): Promise<Renewal> {
    const { platform } = this.#calls.context;
    // The grant may be retried but takes effect once, so the TTL may be running from the first
    // attempt.
    let sinceMs = Infinity;
    const clockGapMs = clockGapOf(platform);
    return this.#calls.write(0, limits, (session) =>
      callRequest("LeaseGrant", {
        verb: "lease grant",
        fields: () => {
          sinceMs = Math.min(sinceMs, platform.stack.nowMs());
          return { leaseId, ttlMs, session: session() };
        },
        read: (reply) => {
          this.#calls.saw(reply.revision);
          return { ttlMs: reply.ttlMs, sinceMs, clockGapMs };
        },
      }),
    );
  }

  /** A `ttlMs` of 0: the lease has expired. */
  async #renewGranted(leaseId: LeaseId, limits: RequestLimits): Promise<Renewal> {
    const { platform } = this.#calls.context;
    let sent = { sinceMs: 0, clockGapMs: 0 };
    const request = callRequest("LeaseKeepAlive", {
      verb: "lease grant",
      fields: () => {
        sent = { sinceMs: platform.stack.nowMs(), clockGapMs: clockGapOf(platform) };
        return { leaseId };
      },
      read: ({ ttlMs }) => ({ ...sent, ttlMs }),
    });
    try {
      return await this.#calls.call(0, limits, request);
    } catch (cause) {
      if (!(cause instanceof RequestError)) throw cause;
      // The lease exists until it expires.
      const { code, message, attempts } = cause;
      throw new RequestError(code, "unknown", { message, attempts, cause });
    }
  }

  async revoke(lease: LeaseReference, options: RequestOptions): Promise<void> {
    const leaseId = leaseArgument("lease", lease);
    const limits = this.#calls.limitsOf(new PassedOptions(options, REQUEST_OPTIONS));
    this.#held.end(leaseId, "was given up by this client");
    try {
      await this.#calls.write(0, limits, (session) =>
        callRequest("LeaseRevoke", {
          verb: "lease revocation",
          fields: () => ({ leaseId, session: session() }),
          read: (reply) => {
            this.#calls.saw(reply.revision);
            return true;
          },
        }),
      );
    } catch (error) {
      const isOver = error instanceof RequestError && error.code === "leaseNotFound";
      if (!isOver) throw error;
    }
  }

  async keepAlive(lease: LeaseReference, options: RequestOptions): Promise<number | null> {
    const leaseId = leaseArgument("lease", lease);
    const limits = this.#calls.limitsOf(new PassedOptions(options, REQUEST_OPTIONS));
    const { ttlMs } = await this.#calls.call(
      0,
      limits,
      callRequest("LeaseKeepAlive", {
        verb: "keep-alive",
        fields: () => ({ leaseId }),
        read: (reply) => ({ ttlMs: reply.ttlMs }),
      }),
    );
    return ttlMs === 0 ? null : ttlMs;
  }

  async timeToLive(lease: LeaseReference, options: TimeToLiveOptions): Promise<TimeToLive> {
    const leaseId = leaseArgument("lease", lease);
    const passed = new PassedOptions(options, [...REQUEST_OPTIONS, "keys"]);
    const wantsKeys = passed.flag("keys", false);
    const left = limitsLeft(this.#calls.context.platform.stack, this.#calls.limitsOf(passed));
    const keys: Uint8Array[] = [];
    for (;;) {
      const page = wantsKeys ? { keysAfter: keys.at(-1) ?? new Uint8Array(0) } : {};
      const reply = await this.#calls.call(
        0,
        left(),
        callRequest("LeaseTimeToLive", {
          verb: "lease lookup",
          fields: () => ({ leaseId, keys: wantsKeys, ...page }),
          read: (found) => ({ ...found, keys: found.keys.map((key) => new Uint8Array(key)) }),
        }),
      );
      const { ttlMs, grantedTtlMs, hasMoreKeys = false } = reply;
      for (const key of reply.keys) keys.push(key);
      // A lease that ended between two pages has no keys.
      if (!hasMoreKeys) return printable({ ttlMs, grantedTtlMs, keys: ttlMs === null ? [] : keys });
    }
  }

  list(options: RequestOptions): Promise<readonly LeaseId[]> {
    const limits = this.#calls.limitsOf(new PassedOptions(options, REQUEST_OPTIONS));
    return this.#calls.call(
      0,
      limits,
      callRequest("Leases", {
        verb: "lease listing",
        fields: () => ({ acceptsJoined: true as const }),
        read: ({ leases }) => leases,
      }),
    );
  }
}

/** Rounds a TTL up to whole ms. @throws RequestError `invalid`. */
function ttlArgument(ttlMs: unknown): number {
  if (typeof ttlMs === "number" && ttlMs > 0 && ttlMs <= Number.MAX_SAFE_INTEGER) {
    return Math.ceil(ttlMs);
  }
  throw invalidArgument("ttlMs", ttlMs, "a number of ms above 0");
}

/** etcd's clients expect a positive 63-bit id. */
export function newLeaseId(random: () => number): LeaseId {
  const high = Math.floor(random() * 2 ** 31);
  const low = 1 + Math.floor(random() * (2 ** 32 - 1));
  return high === 0 ? low.toString(16) : high.toString(16) + low.toString(16).padStart(8, "0");
}
