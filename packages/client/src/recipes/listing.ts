import type { ListingReply, ReadListingRequest } from "@quorate/wire";
import { callsOf } from "../backup/read-entries.ts";
import { callRequest } from "../connection/call-request.ts";

/** Asks the leader for a page of a state machine's state or timers, for `quorate query`. */
export function readListingPage(
  client: object,
  fields: Omit<ReadListingRequest, "type" | "requestId">,
): Promise<ListingReply> {
  const calls = callsOf(client);
  const request = callRequest("ReadListing", {
    operationName: `listing of the ${fields.subject}`,
    fields: () => fields,
    // The page is a view of the connection's read buffer.
    extractResult: (reply) => ({
      ...reply,
      page: reply.page === null ? null : Buffer.from(reply.page),
    }),
  });
  return calls.call(0, { timeoutMs: calls.timeoutMs, signal: null }, request);
}
