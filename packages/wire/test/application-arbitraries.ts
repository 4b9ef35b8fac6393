import * as fc from "fast-check";
import type { MessageOf, SessionOperation } from "../src/index.ts";
import {
  bytes,
  integer,
  measure,
  message,
  orNull,
  record,
  sometimesWith,
} from "./arbitrary-values.ts";

type ApplicationType = `${"Apply" | "Query"}${"" | "Reply"}` | "ReadListing" | "ListingReply";

export function applicationMessages(sessionOperation: fc.Arbitrary<SessionOperation>): {
  readonly [T in ApplicationType]: fc.Arbitrary<MessageOf<T>>;
} {
  return {
    Apply: sometimesWith(
      message("Apply", { requestId: integer, command: bytes() }),
      record({ session: sessionOperation }),
    ),
    ApplyReply: sometimesWith(
      message("ApplyReply", { requestId: integer, index: integer, term: integer, answer: bytes() }),
      fc.constantFrom(
        { coversCommands: true as const },
        { coversCommands: true as const, revision: 7 },
      ),
    ),
    Query: message("Query", {
      requestId: integer,
      query: bytes(),
      consistency: fc.constantFrom("linearizable", "stale"),
      maxStalenessMs: orNull(measure),
      minIndex: integer,
      waitMs: integer,
    }),
    QueryReply: message("QueryReply", {
      requestId: integer,
      revision: integer,
      appliedIndex: integer,
      answer: orNull(bytes()),
    }),
    ReadListing: message("ReadListing", {
      requestId: integer,
      listingId: fc.uuid(),
      subject: fc.constantFrom("state", "timers"),
      selector: fc.string(),
      pageNumber: integer,
    }),
    ListingReply: message("ListingReply", {
      requestId: integer,
      page: orNull(bytes()),
      isLast: fc.boolean(),
      notFound: orNull(fc.string()),
    }),
  };
}
