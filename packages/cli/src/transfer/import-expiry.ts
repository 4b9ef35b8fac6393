import { clusterClock, type LeaseId, type QuorateClient } from "@quorate/client/lib";
import { expiryId, expiryOfId } from "@quorate/wire";

import { LeaseCache } from "./lease-cache.ts";
import type { KeyLine } from "./record-line.ts";

/** Allows for the time of the requests, and for clocks that differ a little. */
export const END_TOLERANCE_MS = 2000;

/** What a line of the input asks for. */
export type LineEffect = "put" | "delete" | "skip";

/** The id to put a line's key with: its own `expiresAt`, whatever `lease` it names. */
export function leaseOfLine({
  lease = null,
  expiresAtMs,
}: Pick<KeyLine, "lease" | "expiresAtMs">): LeaseId | null {
  return expiresAtMs === undefined ? lease : expiryId(expiresAtMs);
}

/** Compares the expiry times of an import's lines with the cluster's clock and keys. It only reads. */
export class ImportExpiry {
  readonly #client: QuorateClient;
  readonly #ifAbsent: boolean;
  readonly #leaseEnds = new LeaseCache<number>();
  #clock: ReturnType<typeof clusterClock> | null = null;

  constructor(client: QuorateClient, { ifAbsent }: { readonly ifAbsent: boolean }) {
    this.#client = client;
    this.#ifAbsent = ifAbsent;
  }

  /** A line whose time has passed deletes its key, so that a key's last line always wins. */
  async effectOf({ expiresAtMs, isRenewable = false }: KeyLine): Promise<LineEffect> {
    if (expiresAtMs === undefined) return "put";
    this.#clock ??= clusterClock(this.#client);
    const nowMs = await this.#clock;
    if (expiresAtMs > (nowMs ?? Date.now)()) return "put";
    // This machine's clock may be wrong, so it never decides a delete.
    return nowMs === null || isRenewable || this.#ifAbsent ? "skip" : "delete";
  }

  /** Whether a stored key already ends as its line asks. */
  async suits(stored: LeaseId | null, line: KeyLine): Promise<boolean> {
    if (stored === leaseOfLine(line)) return true;
    if (line.expiresAtMs === undefined || stored === null) return false;
    if (expiryOfId(stored) !== null) return false;
    const endMs = await this.#leaseEnds.get(stored, async () => {
      const { ttlMs } = await this.#client.timeToLive(stored);
      return ttlMs === null ? 0 : Date.now() + ttlMs;
    });
    const lateMs = endMs - line.expiresAtMs;
    // In the store that it was exported from, a key stays with the holder that renews its lease.
    return lateMs >= -END_TOLERANCE_MS && (lateMs <= END_TOLERANCE_MS || stored === line.lease);
  }
}
