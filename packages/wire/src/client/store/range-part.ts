import type { RangeReply } from "../../protocol/client-messages.ts";
import type { RangeSelection } from "../../protocol/store.ts";
import { callRequest } from "../call-request.ts";
import type { ClientCalls } from "../client-calls.ts";
import type { RequestLimits } from "../options-argument.ts";
import type { Reading } from "./range-options.ts";

/**
 * Reads as much of a range as a node answers at a time. `first`: the revision of the part that was read
 * before this one; null: none was. Every node has the same to say of a revision, so that only the first
 * part is asked of the leader.
 */
export function readPart(
  calls: ClientCalls,
  selection: RangeSelection,
  { consistency, maxStalenessMs, pinnedTo }: Reading,
  { first, limits }: { readonly first: number | null; readonly limits: RequestLimits },
): Promise<RangeReply> {
  const freshness =
    first === null
      ? { consistency, maxStalenessMs }
      : ({ consistency: "stale", maxStalenessMs: null } as const);
  const request = callRequest("Range", {
    verb: "range",
    say: () => ({ ...selection, ...freshness, minRevision: first ?? calls.revision }),
    read: (reply) => {
      calls.saw(reply.revision);
      return reply;
    },
  });
  const need = consistency === "stale" ? "any" : "led";
  const sizeBytes = selection.key.byteLength + selection.rangeEnd.byteLength;
  return calls.call(sizeBytes, limits, { ...request, need, pinnedTo });
}
