import * as fc from "fast-check";

import type { Founder, MessageOf, Origin } from "../src/index.ts";
import { address, identifier } from "./arbitrary-values.ts";

export function foundersOf(ids: readonly string[]): Founder[] {
  return ids
    .slice(0, 3)
    .toSorted()
    .map((id) => ({ id, incarnation: `${id.slice(0, 32)}-data` }));
}

export const replaces: fc.Arbitrary<Pick<Origin, "replaces">> = fc
  .array(identifier, { maxLength: 8 })
  .map((ids) => (ids.length === 0 ? {} : { replaces: ids }));

const STANDING = { term: fc.nat(), votedFor: fc.option(identifier), lastIndex: fc.nat() };

/** Adds the optional lineage fields to a hello. Each is absent when it has no value. */
export function withLineage(
  hello: fc.Arbitrary<MessageOf<"Hello">>,
): fc.Arbitrary<MessageOf<"Hello">> {
  const known = fc.option(fc.uniqueArray(identifier, { maxLength: 7 }));
  const withStore = fc
    .tuple(
      hello,
      fc.option(fc.nat()),
      fc.boolean(),
      fc.option(fc.nat()),
      fc.option(fc.nat()),
      fc.option(fc.nat()),
    )
    .map(([whole, revision, hasLeader, newestLevel, heldLevel, versionsMaxBytes]) => ({
      ...whole,
      ...(revision === null ? {} : { revision }),
      ...(hasLeader ? { hasLeader } : {}),
      ...(newestLevel === null ? {} : { newestLevel }),
      ...(heldLevel === null ? {} : { heldLevel }),
      ...(versionsMaxBytes === null ? {} : { versionsMaxBytes }),
    }));
  const parts = fc.tuple(
    withStore,
    fc.option(identifier),
    fc.boolean(),
    known,
    replaces,
    fc.option(address),
    fc.option(fc.record(STANDING, { noNullPrototype: true })),
    fc.option(fc.record({ ...STANDING, commitIndex: fc.nat() }, { noNullPrototype: true })),
  );
  return parts.map(([whole, origin, isEmpty, ids, replaced, etcdUrl, standing, acknowledged]) => ({
    ...(standing === null ? {} : { standing }),
    ...(acknowledged === null ? {} : { acknowledged }),
    ...(etcdUrl === null ? {} : { etcdUrl }),
    ...whole,
    ...replaced,
    ...(ids === null ? {} : { acquaintances: foundersOf(ids) }),
    ...(origin === null ? {} : { origin }),
    ...(isEmpty ? { isEmpty } : {}),
  }));
}
