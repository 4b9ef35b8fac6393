import { abandonLease, type LeaseId, type QuorateClient, RequestError } from "@quorate/client/lib";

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
