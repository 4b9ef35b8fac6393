import * as fc from "fast-check";

import type { AimedFault, LinkFault } from "../src/index.ts";
import { identifier, integer, measure, orNull, record } from "./arbitrary-values.ts";

export const linkFault: fc.Arbitrary<LinkFault> = record({
  peer: identifier,
  direction: fc.constantFrom("to", "from"),
  dropRate: fc.double({ min: 0, max: 1, noNaN: true }),
  delayMs: measure,
});

export const aimedFault: fc.Arbitrary<AimedFault> = fc.oneof(
  fc
    .tuple(linkFault, measure)
    .map(([link, jitterMs]) => ({ kind: "link" as const, ...link, jitterMs })),
  record({
    kind: fc.constant("disk"),
    trouble: fc.constantFrom("slow", "full", "failing"),
    delayMs: measure,
  }),
  record({
    kind: fc.constant("gate"),
    action: fc.constantFrom("hold", "drop", "crash"),
    direction: fc.constantFrom("to", "from"),
    message: fc.constantFrom("AppendEntries", "PreVote", "PutReply"),
    peer: orNull(identifier),
    index: orNull(integer),
    commit: orNull(integer),
    term: orNull(integer),
  }),
);
