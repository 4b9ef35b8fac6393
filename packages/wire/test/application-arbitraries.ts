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

type ApplicationType =
  | `${"Apply" | "Query" | "Reload" | "ReloadStep"}${"" | "Reply"}`
  | "ReadListing"
  | "ListingReply";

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
    Reload: message("Reload", { requestId: integer }),
    ReloadReply: message("ReloadReply", {
      requestId: integer,
      members: fc.array(
        record({
          id: fc.uuid(),
          result: fc.constantFrom("switched", "loaded", "failed", "down"),
          previousHash: orNull(fc.uuid()),
          moduleHash: orNull(fc.uuid()),
          problem: orNull(fc.string()),
        }),
      ),
    }),
    ReloadStep: message("ReloadStep", {
      requestId: integer,
      step: fc.constantFrom("load", "switch"),
    }),
    ReloadStepReply: message("ReloadStepReply", {
      requestId: integer,
      previousHash: fc.uuid(),
      moduleHash: fc.uuid(),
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
