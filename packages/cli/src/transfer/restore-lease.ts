import { hash } from "node:crypto";

import { asTtlLeaseId, isTtlLeaseId } from "@quorate/wire";
import { abandonLease, type LeaseId, type QuorateClient, RequestError } from "@quorate/client/lib";

import { LeaseCache } from "./lease-cache.ts";
import type { KeyLine } from "./record-line.ts";

/** Allows for the time of the requests, and for clocks that differ a little. */
export const END_TOLERANCE_MS = 2000;

/**
 * Grants a lease under a given id, and leaves it to expire. Resolves with false if it already
 * exists. It then stays as it is, so that repeating an import changes nothing.
 */
export async function restoreLease(
  client: QuorateClient,
  leaseId: LeaseId,
  ttlMs: number,
): Promise<boolean> {
  try {
    abandonLease(await client.grantLease(ttlMs, { leaseId, keepAlive: false }));
    return true;
  } catch (error) {
    if (error instanceof RequestError && error.code === "leaseExists") return false;
    throw error;
  }
}

/** Another id for the key's lease. It is derived, so that a rerun finds it, and a newer export does not. */
export function leaseOfCopy(key: KeyLine, prefix: Uint8Array = Buffer.of()): LeaseId | null {
  const { lease: original = null, expiresAtMs } = key;
  if (original === null) return null;
  const digest = hash(
    "sha256",
    Buffer.concat([Buffer.from(`${original} ${expiresAtMs} `), prefix]),
  );
  const id = `1${digest.slice(0, 15)}`;
  return isTtlLeaseId(original) ? asTtlLeaseId(id) : id;
}

/**
 * Gives keys another lease if theirs ends too soon in the store, as after an older export: a lease
 * cannot be extended to a given time. This only reads.
 */
export class LeaseChooser {
  readonly #client: QuorateClient;
  /** When each lease ends in the store, or will end once it is granted. */
  readonly #ends = new LeaseCache<number>();

  constructor(client: QuorateClient) {
    this.#client = client;
  }

  async choose<Key extends KeyLine>(key: Key): Promise<Key> {
    const { lease = null, expiresAtMs } = key;
    if (lease === null || expiresAtMs === undefined) return key;
    const endMs = await this.#ends.get(lease, async () => {
      const { ttlMs } = await this.#client.timeToLive(lease);
      return ttlMs === null ? expiresAtMs : Date.now() + ttlMs;
    });
    return endMs + END_TOLERANCE_MS >= expiresAtMs
      ? { ...key, expiresAtMs: endMs }
      : { ...key, lease: leaseOfCopy(key) };
  }
}
