import { unpackFields } from "./codec/body-reader.ts";
import { packValue } from "./codec/body-writer.ts";
import { asArray, asIdentifier, badField } from "./codec/checks.ts";
import * as t from "./codec/schema.ts";
import type { LogIndex, NodeId, OriginId, Term } from "./ids.ts";

/**
 * `noop` is a leader's first entry in its term (Diss. §6.4), `command` changes the state machine,
 * and `configuration` changes the membership.
 */
export type EntryKind = "noop" | "command" | "configuration";

/** An entry's index and term, which together identify it (Raft §5.3, Log Matching). */
export interface EntryId {
  readonly index: LogIndex;
  readonly term: Term;
}

/** An entry of the replicated log. `data` is never modified after the entry is created. */
export interface LogEntry extends EntryId {
  readonly kind: EntryKind;
  readonly data: Uint8Array;
}

/**
 * The earliest and latest timestamps in a group of commands, from the leader's wall clock. If a
 * command has no timestamp, the range is widened to cover all times.
 */
export interface StampRange extends t.Of<typeof STAMP_RANGE> {}
export const STAMP_RANGE = t.map("stamps", { earliestMs: t.integer, latestMs: t.integer });

function sortedListField<T>(
  field: t.Field<T>,
  idOf: (element: T) => NodeId,
): t.Field<readonly T[]> {
  return t.where(t.list(field), "sorted and free of duplicates", (elements) =>
    elements.map(idOf).every((id, at, ids) => (ids[at - 1] ?? "") < id),
  );
}

/** An optional list, which the encoder omits if it is empty. */
function omittedIfEmpty<T>(field: t.Field<readonly T[]>): t.Optional<readonly T[]> {
  const encode = (values: readonly T[]) => (values.length === 0 ? null : field.encode(values));
  return t.emptyAsMissing(t.optional({ ...field, encode }, null));
}

/** A member and its address. */
export interface MemberAddress extends t.ObjectOf<typeof ADDRESS_FIELDS> {}
const ADDRESS_FIELDS = {
  id: t.identifier,
  /** `host:port`. */
  address: t.address,
};
export const ADDRESS_MAPS = t.list<MemberAddress>(t.map("address map", ADDRESS_FIELDS));
const SORTED_ADDRESS_PAIRS = sortedListField<MemberAddress>(
  t.tuple("address pair", ADDRESS_FIELDS, t.PARENT_NAME_ONLY),
  ({ id }) => id,
);

/**
 * One of the original members of a cluster. `id` is its node id, and `incarnation` is the random id
 * of its data directory.
 */
export interface Founder extends t.ObjectOf<typeof FOUNDER_FIELDS> {}
const FOUNDER_FIELDS = { id: t.identifier, incarnation: t.identifier };
export const FOUNDER_MAPS = t.list<Founder>(t.map("node map", FOUNDER_FIELDS));
const FOUNDER_PAIR = t.tuple("node", FOUNDER_FIELDS, t.PARENT_NAME_ONLY);
export const FOUNDERS = sortedListField<Founder>(
  // Any field added to this tuple must be an identifier, because released decoders validate every
  // element as one.
  t.decodedBy(FOUNDER_PAIR, (value, name) =>
    FOUNDER_PAIR.decode(asArray(value, name, asIdentifier), name),
  ),
  ({ id }) => id,
);

/**
 * A restore or recovery replaces a cluster's history with a new one. The cluster remembers the ids
 * of at most this many replaced histories, in the `replaces` field of its {@link Origin}. The limit
 * lets the list fit in a handshake message.
 */
export const REPLACES_MAX = 8;

/** The codec for the ids of the histories that a cluster has replaced. */
export const REPLACED_ORIGINS = t.where(
  t.list(t.identifier),
  `a list of at most ${REPLACES_MAX} replaced origins`,
  ({ length }) => length <= REPLACES_MAX,
);
/** Like {@link REPLACED_ORIGINS}, but optional. */
export const REPLACES = t.emptyAsMissing(t.optional(REPLACED_ORIGINS, null));

/**
 * Identifies one history of a cluster. Each bootstrap, restore or recovery starts a new history,
 * with a new origin. So a server's origin says which history its log entries belong to.
 *
 * The leader creates the origin by appending a configuration entry, once it is connected to every
 * member.
 */
export interface Origin extends t.Of<typeof ORIGIN> {}
const ORIGIN = t.tuple(
  "origin",
  {
    id: t.identifier,
    /**
     * The current members that were already members when the origin was created, sorted by id. Only
     * these servers may have log entries without knowing the origin yet. Any server that was added
     * later started with an empty log.
     */
    founders: FOUNDERS,
    /**
     * The ids of the earlier histories that were replaced through a restore or a recovery, newest
     * first. Holds 1 to 8 ids, or is absent if there are none.
     */
    replaces: omittedIfEmpty(REPLACED_ORIGINS),
  },
  t.PARENT_NAME_ONLY,
);

/**
 * The name of a file that marks a data directory as obsolete, because a restore or recovery has
 * replaced its cluster. A node refuses to start on such a directory.
 */
export const REPLACED_FILE = "replaced.json";

/**
 * Builds the `replaces` field for the {@link Origin} of a cluster that replaces `previous`. The
 * list holds `previous.origin`, followed by `previous.replaces`. Returns `{}` if the list would be
 * empty.
 */
export function replacing(previous: {
  readonly origin?: OriginId | null;
  readonly replaces?: readonly OriginId[];
}): Pick<Origin, "replaces"> {
  const { origin = null, replaces = [] } = previous;
  const replacedIds = origin === null ? replaces : [origin, ...replaces];
  return replacedIds.length === 0 ? {} : { replaces: replacedIds.slice(0, REPLACES_MAX) };
}

const SORTED_NODE_IDS = sortedListField(t.identifier, (id) => id);
/**
 * The voters and learners. During a change (joint consensus, Raft §6), `votersOutgoing` holds C_old
 * and `voters` holds C_new. Otherwise `votersOutgoing` is empty. Each list is sorted and free of
 * duplicates, and no learner is a voter.
 */
export interface Configuration extends t.Of<typeof UNCHECKED_CONFIGURATION> {}
const UNCHECKED_CONFIGURATION = t.tuple(
  "configuration",
  {
    /** Empty only on a server that is waiting to be added, and never in an entry. */
    voters: SORTED_NODE_IDS,
    /** The old voters during joint consensus, and otherwise empty. */
    votersOutgoing: SORTED_NODE_IDS,
    learners: SORTED_NODE_IDS,
    /** Learners that the leader promotes to voters once they have caught up (Diss. §4.2.1). */
    staging: t.nilAsMissing(t.addedLater(SORTED_NODE_IDS, [])),
    /** The members' addresses, sorted by id. Members with an unknown address are omitted. */
    addresses: t.nilAsMissing(t.addedLater(SORTED_ADDRESS_PAIRS, [])),
    /** The ids of all former members. They can never be added again. */
    retired: t.nilAsMissing(t.addedLater(SORTED_NODE_IDS, [])),
    /** Absent until a leader has created the {@link Origin}. Every later configuration includes it. */
    origin: t.optional<Origin>(ORIGIN, null),
    /**
     * The members that joined automatically and need no further confirmation from an operator.
     * Absent if there are none.
     *
     * A node that joins automatically gets an id made of its name and a suffix, such as
     * `n1.3fa9c2`. The first member named `n1` is listed here at once. If `n1` loses its data and
     * joins again with a new suffix, that may be an accident. So the new id is listed only after an
     * operator confirms it in a membership change, such as `quorate member promote`.
     */
    confirmed: omittedIfEmpty(SORTED_NODE_IDS),
  },
  (_, key) => `Configuration.${key}`,
);

export const CONFIGURATION: t.Field<Configuration> = t.decodedBy(
  UNCHECKED_CONFIGURATION,
  (value, name) => {
    const configuration = UNCHECKED_CONFIGURATION.decode(value, name);
    const { voters, votersOutgoing, learners, staging, retired } = configuration;
    const isVoter = (id: NodeId): boolean => voters.includes(id) || votersOutgoing.includes(id);
    if (learners.some(isVoter)) {
      throw badField("Configuration.learners", "disjoint from the voters");
    }
    if (!staging.every((id) => learners.includes(id))) {
      throw badField("Configuration.staging", "a subset of the learners");
    }
    if (retired.some((id) => isVoter(id) || learners.includes(id))) {
      throw badField("Configuration.retired", "disjoint from the members");
    }
    return configuration;
  },
);

/** Encodes `configuration` as an entry's data. The caller owns the bytes. */
export function encodeConfiguration(configuration: Configuration): Uint8Array {
  return packValue(CONFIGURATION.encode(configuration));
}

/**
 * Decodes the data of a configuration entry.
 *
 * @throws DecodeError if `data` is malformed, or violates an invariant of {@link Configuration}.
 */
export function decodeConfiguration(data: Uint8Array): Configuration {
  return CONFIGURATION.decode(unpackFields(data), "Configuration");
}

/** Builds a configuration. Omitted lists are empty. */
export function configurationOf(
  parts: Partial<Configuration> & Pick<Configuration, "voters">,
): Configuration {
  return {
    votersOutgoing: [],
    learners: [],
    staging: [],
    addresses: [],
    retired: [],
    ...parts,
  };
}
