import { isTtlLeaseId, type LeaseId } from "@quorate/wire";
import { abandonLease, type QuorateClient, RequestError } from "@quorate/client/lib";

import { END_TOLERANCE_MS } from "../import-expiry.ts";
import type { EtcdSource } from "./etcd-source.ts";

const IN_FLIGHT_MAX = 32;

/** Recreates etcd's leases in Quorate, with the same ids and remaining TTLs. */
export class LeaseCopier {
  /** The number of leases that were granted. A lease that already exists is only renewed, if etcd's has been. */
  grantedCount = 0;
  readonly #source: EtcdSource;
  readonly #client: QuorateClient | null;
  readonly #isAliveById = new Map<LeaseId, boolean>();

  /** With a null `client`, the copier grants nothing, and only finds out which leases have expired. */
  constructor(source: EtcdSource, client: QuorateClient | null) {
    this.#source = source;
    this.#client = client;
  }

  /** Copies `leases`, skipping those that an earlier call has handled. */
  async copy(leases: readonly LeaseId[]): Promise<void> {
    const unseenIds = [...new Set(leases)].filter((id) => !this.#isAliveById.has(id));
    for (let at = 0; at < unseenIds.length; at += IN_FLIGHT_MAX) {
      await Promise.all(unseenIds.slice(at, at + IN_FLIGHT_MAX).map((id) => this.#copyOne(id)));
    }
  }

  /** Whether etcd still had the lease when it was passed to {@link copy}. */
  isAlive(id: LeaseId): boolean {
    return this.#isAliveById.get(id) === true;
  }

  async #copyOne(id: LeaseId): Promise<void> {
    const { ttl, grantedTtl } = await this.#source.call("LeaseTimeToLive", { id });
    this.#isAliveById.set(id, ttl >= 0);
    if (ttl < 0 || this.#client === null) return;
    // Add a second, because etcd rounds the TTL down, and a lease must not expire earlier than its
    // holder expects.
    const ttlMs = Math.max(1, Math.min(ttl + 1, grantedTtl)) * 1_000;
    if (await restoreLease(this.#client, id, ttlMs)) this.grantedCount += 1;
    else if (!isTtlLeaseId(id)) {
      const leftMs = (await this.#client.timeToLive(id)).ttlMs ?? 0;
      if (leftMs + END_TOLERANCE_MS < ttlMs) await this.#client.keepLeaseAlive(id);
    }
  }
}

/**
 * Grants a lease under a given id, and leaves it to expire. Resolves with false if it already
 * exists. It then stays as it is, so that repeating an import changes nothing.
 */
async function restoreLease(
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
