import type { RangeReply, RangeRequest, RangeSelection } from "@quorate/wire";
import { callRequest } from "../connection/call-request.ts";
import type { ClientCalls } from "../connection/client-calls.ts";
import type { RequestLimits } from "../arguments/options-argument.ts";
import type { Reading } from "./range-options.ts";

/**
 * Reads as much of a range as fits in one reply. `first` is the revision of the first part, or null
 * if this is the first. All nodes hold the same data at a given revision, so only the first part
 * needs the leader.
 */
export function readPart(
  calls: ClientCalls,
  selection: RangeSelection & Pick<RangeRequest, "countsRest">,
  { consistency, maxStalenessMs, pinnedTo }: Reading,
  { first, limits }: { readonly first: number | null; readonly limits: RequestLimits },
): Promise<RangeReply> {
  const freshness =
    first === null
      ? { consistency, maxStalenessMs }
      : ({ consistency: "stale", maxStalenessMs: null } as const);
  const request = callRequest("Range", {
    verb: "range",
    fields: () => ({
      ...selection,
      ...freshness,
      wantsPacked: true as const,
      minRevision: first ?? calls.revision,
    }),
    read: (reply) => {
      calls.saw(reply.revision);
      return reply;
    },
  });
  const need = consistency === "stale" ? "any" : "led";
  const sizeBytes = selection.key.byteLength + selection.rangeEnd.byteLength;
  return calls.call(sizeBytes, limits, { ...request, need, pinnedTo });
}
