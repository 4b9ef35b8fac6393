import { isIP } from "node:net";

import type { StackTimer } from "./stack-timer.ts";

/** A result is reused for this long: a client that waits for a node dials it many times a second. */
const FRESH_MS = 500;

/** A lookup that takes longer is not waited for if the name has resolved before. */
const SLOW_MS = 200;

/** Long enough for the system's resolver to skip two dead name servers, at 5 s each. */
const TIMEOUT_MS = 15_000;

const NAMES_MAX = 256;

/** The IP addresses of a name, in the order to try them, or the lookup's error. */
export type Resolution = readonly string[] | Error;

/** One query to the system's resolver. It cannot be canceled. */
export type Lookup = (host: string) => Promise<readonly string[]>;

/** The clock of a network stack. */
interface Clock {
  nowMs(): number;
  after(delayMs: number, fn: () => void): StackTimer;
}

interface Name {
  /** From the last successful lookup; empty once the name is known not to exist. */
  addresses: readonly string[];
  failure: Error | null;
  resolvedAtMs: number;
  isInFlight: boolean;
  /** The address that last led to the right node. */
  preferred: string | null;
  readonly waiters: Set<() => void>;
}

/**
 * Resolves host names for all connections of a process. A lookup blocks one of two threads until it ends, so
 * each name has at most one in flight. Names are resolved again for each new connection, because they change;
 * the previous addresses serve while the name server is slow or down.
 */
export class HostResolver {
  readonly #lookup: Lookup;
  readonly #clock: Clock;
  /** Least recently used first. */
  readonly #names = new Map<string, Name>();

  constructor(lookup: Lookup, clock: Clock) {
    this.#lookup = lookup;
    this.#clock = clock;
  }

  /** Calls `done` once, asynchronously. Returns a function that cancels the call. */
  resolve(
    host: string,
    done: (resolution: Resolution) => void,
    timeoutMs: number = TIMEOUT_MS,
  ): () => void {
    const name = this.#nameOf(host);
    const isFresh = this.#clock.nowMs() - name.resolvedAtMs < FRESH_MS;
    if (!isFresh && !name.isInFlight) void this.#refresh(host, name);
    const cancel = (): void => {
      timer.cancel();
      name.waiters.delete(finish);
    };
    const finish = (): void => {
      cancel();
      done(resolutionOf(name));
    };
    const waitMs = name.addresses.length > 0 ? SLOW_MS : timeoutMs;
    const timer: StackTimer = this.#clock.after(isFresh ? 0 : waitMs, finish);
    name.waiters.add(finish);
    return cancel;
  }

  /** Tries `address` first from now on, as long as the name resolves to it. */
  prefer(host: string, address: string): void {
    this.#nameOf(host).preferred = address;
  }

  async #refresh(host: string, name: Name): Promise<void> {
    name.isInFlight = true;
    name.failure = null;
    try {
      name.addresses = [...new Set(await this.#lookup(host))];
    } catch (error) {
      if (!(error instanceof Error)) throw error;
      name.failure = error;
      if ("code" in error && error.code === "ENOTFOUND") name.addresses = [];
    }
    name.isInFlight = false;
    name.resolvedAtMs = this.#clock.nowMs();
    for (const finish of Array.from(name.waiters)) if (name.waiters.has(finish)) finish();
  }

  #nameOf(host: string): Name {
    const name = this.#names.get(host) ?? {
      addresses: [],
      failure: null,
      resolvedAtMs: -Infinity,
      isInFlight: false,
      preferred: null,
      waiters: new Set(),
    };
    this.#names.delete(host);
    this.#names.set(host, name);
    const [oldest = host] = this.#names.keys();
    if (this.#names.size > NAMES_MAX) this.#names.delete(oldest);
    return name;
  }
}

function resolutionOf({ addresses, failure, preferred }: Name): Resolution {
  if (addresses.length === 0) return failure ?? new Error("no reply from a name server in time");
  if (preferred === null || !addresses.includes(preferred)) return addresses;
  return [preferred, ...addresses.filter((address) => address !== preferred)];
}

/**
 * Resolves `host`, which may already be an IP address. Later dials then need not wait for a slow
 * lookup.
 */
export function resolveHost(
  host: string,
  { resolver }: { readonly resolver?: HostResolver },
  timeoutMs: number = TIMEOUT_MS,
): Promise<Resolution> {
  if (resolver === undefined || isIP(host) !== 0) return Promise.resolve([host]);
  return new Promise((resolve) => resolver.resolve(host, resolve, Math.min(timeoutMs, TIMEOUT_MS)));
}
