import { callsOf } from "../backup/read-entries.ts";
import { type IncrementOptions, type IncrementResult, sendIncrement } from "../store/increment.ts";
import { TtlLeases } from "../store/ttl-leases.ts";

/** `client.increment`, with all that `quorate incr` prints. */
export function incrementKey(
  client: object,
  key: Uint8Array,
  options: IncrementOptions,
): Promise<IncrementResult> {
  const calls = callsOf(client);
  return sendIncrement(calls, new TtlLeases(calls), key, options);
}
