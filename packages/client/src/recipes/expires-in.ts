import { type ByteSource, keyArgument } from "../arguments/byte-argument.ts";
import type { RequestOptions } from "../connection/client-options.ts";
import { PassedOptions, REQUEST_OPTIONS } from "../arguments/options-argument.ts";
import { trackRemainingLimits, toRequestOptions } from "../store/call-scope.ts";
import type { ClientDependencies } from "../locks/holder.ts";
import type { OrDefault } from "../arguments/or-default.ts";

/**
 * The key's remaining time to live. Null if the key does not exist, and Infinity if it has neither
 * a TTL nor a lease.
 */
export async function expiresInMs(
  { calls, reads, leases }: ClientDependencies,
  key: ByteSource,
  options: OrDefault<RequestOptions>,
): Promise<number | null> {
  const keyBytes = keyArgument(key);
  const limits = calls.limitsOf(new PassedOptions(options, REQUEST_OPTIONS));
  const remainingLimits = trackRemainingLimits(calls.context.platform.stack, limits);
  for (;;) {
    const { kvs } = await reads.list(keyBytes, {
      ...toRequestOptions(remainingLimits()),
      keysOnly: true,
    });
    const [found] = kvs;
    if (found === undefined) return null;
    if (found.lease === null) return Infinity;
    const { ttlMs } = await leases.timeToLive(found.lease, toRequestOptions(remainingLimits()));
    // A null TTL means that the lease ended between the two reads. The key is gone or was
    // rewritten, so read it again.
    if (ttlMs !== null) return ttlMs;
  }
}
