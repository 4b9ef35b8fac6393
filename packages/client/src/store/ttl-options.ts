import { durationId, type LeaseId, LIMITS, TTL_MAX_MS } from "@quorate/wire";
import { invalidArgument } from "../arguments/invalid-argument.ts";
import type { PassedOptions } from "../arguments/options-argument.ts";
import { leaseArgument } from "./lease-argument.ts";

const TTL_MIN_MS: number = LIMITS.leaseTtlMinMs.value;
/** Two names of one option: Redis's and etcd's. */
const KEEP_OPTIONS = ["keepTtl", "ignoreLease"];

/** The options that say when a key ends. At most one of them may be given. */
export const EXPIRY_OPTIONS: readonly string[] = ["lease", "ttlMs", ...KEEP_OPTIONS];

/** When a key that is put will end. */
export interface Expiry {
  /** A lease, or the reserved id that stands for a TTL or a time. Null: the key is permanent. */
  readonly lease: LeaseId | null;
  /** Whether the key keeps the lease or time that it has. */
  readonly ignoreLease: boolean;
}

/**
 * Rejects a TTL below the cluster's minimum, because it was probably given in seconds. Returns null
 * if no TTL was given.
 */
export function ttlArgument(ttlMs: unknown): number | null {
  if (ttlMs === null) return null;
  if (typeof ttlMs !== "number" || !(ttlMs >= TTL_MIN_MS && ttlMs <= TTL_MAX_MS)) {
    throw invalidArgument("ttlMs", ttlMs, `a number of milliseconds from ${TTL_MIN_MS} to 8e12`);
  }
  return Math.ceil(ttlMs);
}

/** The id that the option `lease` or `ttlMs` comes to. @throws RequestError `invalid`. */
export function leaseOption(options: PassedOptions): LeaseId | null {
  const ttlMs = ttlArgument(options.get("ttlMs"));
  const lease = options.get("lease");
  if (ttlMs === null) return lease === null ? null : leaseArgument("lease", lease);
  if (lease === null) return durationId(ttlMs);
  throw invalidArgument("lease", lease, "no lease, because ttlMs is set");
}

/** Reads the {@link EXPIRY_OPTIONS}. @throws RequestError `invalid`. */
export function expiryOptions(options: PassedOptions): Expiry {
  const lease = leaseOption(options);
  const keeping = KEEP_OPTIONS.find((name) => options.flag(name, false));
  if (keeping === undefined || lease === null) return { lease, ignoreLease: keeping !== undefined };
  if (options.get("ttlMs") !== null) {
    throw invalidArgument(keeping, true, `no ${keeping}, because ttlMs is set`);
  }
  throw invalidArgument("lease", options.get("lease"), `no lease, because ${keeping} is set`);
}
