/* The messages that end a store's history, for arbitraries.ts. */
import type * as fc from "fast-check";

import type { MessageOf, SessionOperation } from "../src/index.ts";
import { integer, message, orNull } from "./arbitrary-values.ts";

export function revisionMessages(sessionOperation: fc.Arbitrary<SessionOperation>): {
  readonly [T in "Compact" | "RaiseRevision" | "CompactReply"]: fc.Arbitrary<MessageOf<T>>;
} {
  return {
    Compact: message("Compact", {
      requestId: integer,
      session: orNull(sessionOperation),
      compactRevision: integer,
    }),
    RaiseRevision: message("RaiseRevision", {
      requestId: integer,
      session: orNull(sessionOperation),
      revision: integer,
    }),
    CompactReply: message("CompactReply", { requestId: integer, revision: integer }),
  };
}
