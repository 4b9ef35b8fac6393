/*
 * A configuration as the data of a `configuration` entry: a MessagePack array.
 *
 *   0  voters          identifiers; empty only on a server that waits to be added
 *   1  votersOutgoing  identifiers; empty outside joint consensus (Raft §6)
 *   2  learners        identifiers, none of them in the other two lists
 *   3  staging         identifiers, all of them learners
 *   4  addresses       arrays of identifier and "host:port", sorted by identifier
 *   5  retired         identifiers, none of them a member
 *   6  origin          an array of its identifier and its founders: arrays of identifier and
 *                      incarnation, sorted by identifier, all of them members. Then, only if it has
 *                      any, the origins that it replaces
 *   7  confirmed       identifiers; absent if there are none
 *
 * Each list is sorted by its bytes and free of duplicates. Absent fields 3 to 5 mean empty. Field
 * 6 is absent, or nil, in a lineage without an origin.
 */
import type { NodeId, OriginId } from "../ids.ts";
import type { Configuration, Founder, MemberAddress, Origin } from "../log-entry.ts";
import { REPLACES_MAX } from "../log-entry.ts";
import { asAddress, asArray, asIdentifier, badField } from "./checks.ts";
import { unpackFields } from "./body-reader.ts";
import { packValue } from "./body-writer.ts";

/** Encodes `configuration` as an entry's data. The caller owns the bytes. */
export function encodeConfiguration(configuration: Configuration): Uint8Array {
  return packValue(configurationToFields(configuration));
}

/** `configuration` as an array to embed in a message. */
export function configurationToFields(configuration: Configuration): unknown[] {
  const { voters, votersOutgoing, learners, staging, addresses, retired } = configuration;
  const addressPairs = addresses.map(({ id, address }) => [id, address]);
  const fields = [voters, votersOutgoing, learners, staging, addressPairs, retired];
  const { origin, confirmed = [] } = configuration;
  const originFields = origin === undefined ? null : originToFields(origin);
  if (confirmed.length > 0) return [...fields, originFields, confirmed];
  return originFields === null ? fields : [...fields, originFields];
}

/**
 * Decodes the data of a configuration entry.
 *
 * @throws DecodeError if `data` is malformed, or violates an invariant of {@link Configuration}.
 */
export function decodeConfiguration(data: Uint8Array): Configuration {
  return configurationFromFields(unpackFields(data));
}

/** Like {@link decodeConfiguration}, for the array embedded in a message. */
export function configurationFromFields(fields: readonly unknown[]): Configuration {
  const voters = asMembers(fields[0], "Configuration.voters");
  const votersOutgoing = asMembers(fields[1], "Configuration.votersOutgoing");
  const learners = asMembers(fields[2], "Configuration.learners");
  const staging = asMembers(fields[3] ?? [], "Configuration.staging");
  const addresses = asAddresses(fields[4] ?? []);
  const retired = asMembers(fields[5] ?? [], "Configuration.retired");
  const isVoter = (id: NodeId): boolean => voters.includes(id) || votersOutgoing.includes(id);
  if (learners.some(isVoter)) throw badField("Configuration.learners", "disjoint from the voters");
  if (!staging.every((id) => learners.includes(id))) {
    throw badField("Configuration.staging", "a subset of the learners");
  }
  if (retired.some((id) => isVoter(id) || learners.includes(id))) {
    throw badField("Configuration.retired", "disjoint from the members");
  }
  const members = { voters, votersOutgoing, learners, staging, addresses, retired };
  const origin = fields[6] ?? null;
  const confirmed = asMembers(fields[7] ?? [], "Configuration.confirmed");
  return {
    ...members,
    ...(origin === null ? {} : { origin: asOrigin(origin) }),
    ...(confirmed.length === 0 ? {} : { confirmed }),
  };
}

function originToFields({ id, founders, replaces = [] }: Origin): unknown[] {
  const fields = [id, foundersToFields(founders)];
  return replaces.length === 0 ? fields : [...fields, replaces];
}

/** Members and their incarnations, as an array to embed in a message. */
export function foundersToFields(founders: readonly Founder[]): unknown[] {
  return founders.map(({ id, incarnation }) => [id, incarnation]);
}

/** The inverse of {@link foundersToFields}. The ids must be sorted and unique. */
export function asFounders(value: unknown, field: string): Founder[] {
  const founders = asArray(value, field, (pair) => {
    const [id, incarnation] = asArray(pair, field, asIdentifier);
    return { id: asIdentifier(id, field), incarnation: asIdentifier(incarnation, field) };
  });
  asMembers(
    founders.map(({ id }) => id),
    field,
  );
  return founders;
}

function asOrigin(value: unknown): Origin {
  const field = "Configuration.origin";
  const [id, pairs, replaces] = asArray(value, field, (part) => part);
  const founders = asFounders(pairs, field);
  return { id: asIdentifier(id, field), founders, ...asReplaces(replaces, field) };
}

/** Reads a list of replaced origins as a field to spread. Absent, nil and empty all mean none. */
export function asReplaces(value: unknown, field: string): { replaces?: OriginId[] } {
  const replaces = asArray(value ?? [], field, asIdentifier);
  if (replaces.length > REPLACES_MAX) {
    throw badField(field, `a list of at most ${REPLACES_MAX} replaced origins`);
  }
  return replaces.length === 0 ? {} : { replaces };
}

function asAddresses(value: unknown): MemberAddress[] {
  const field = "Configuration.addresses";
  const pairs = asArray(value, field, (pair) => {
    const [id, address] = asArray(pair, field, (part) => part);
    return { id: asIdentifier(id, field), address: asAddress(address, field) };
  });
  asMembers(
    pairs.map(({ id }) => id),
    field,
  );
  return pairs;
}

function asMembers(value: unknown, field: string): NodeId[] {
  const members = asArray(value, field, asIdentifier);
  for (const [offset, id] of members.entries()) {
    const previous = members[offset - 1];
    if (previous !== undefined && previous >= id) {
      throw badField(field, "sorted and free of duplicates");
    }
  }
  return members;
}
