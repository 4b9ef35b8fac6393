import { isTtlLeaseId } from "@quorate/wire";
import { abandonLease, type LeaseId, type QuorateClient, RequestError } from "@quorate/client/lib";

import { CommandError } from "../shell/errors.ts";

/** Allows for the time of the requests, and for clocks that differ a little. */
const END_TOLERANCE_MS = 2000;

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

/** @throws CommandError `failed` if the lease exists and ends sooner, as after an older export. */
export async function restoreLeaseUntil(
  client: QuorateClient,
  leaseId: LeaseId,
  expiresAtMs: number,
): Promise<void> {
  if (await restoreLease(client, leaseId, Math.max(1, expiresAtMs - Date.now()))) return;
  const { ttlMs } = await client.timeToLive(leaseId);
  if (Date.now() + (ttlMs ?? 0) + END_TOLERANCE_MS >= expiresAtMs) return;
  throw new CommandError("failed", `lease ${leaseId} exists, and ends sooner than the input says`, {
    why: ["the imported keys would expire early"],
    try: [
      `quorate lease revoke ${leaseId}${isTtlLeaseId(leaseId) ? " --force" : ""}   (deletes its keys)`,
      "then repeat the import",
    ],
  });
}
