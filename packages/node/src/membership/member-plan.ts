import type { Configuration, MemberAddress, MembersChange, NodeId } from "@quorate/wire";
import { isProvisional } from "@quorate/wire";
import { isLoopbackHost, parseAddress } from "@quorate/wire/net";
import type { ConfigurationTarget, RaftView } from "../raft/index.ts";

/** How a requested change is carried out, given the current configuration. */
export interface MemberChangePlan {
  /**
   * The configuration that the leader proposes first. Its `staging` lists the learners that are
   * promoted automatically once they have caught up.
   */
  readonly target: ConfigurationTarget;
  /** The voters once the whole change is done. */
  readonly finalVoters: readonly NodeId[];
  /** The plan in words, for the operator. */
  readonly stepDescriptions: readonly string[];
  /**
   * A replacement first adds the new member, and removes the old member once the new one has caught
   * up. If this plan is the first step, this field holds the replacement that remains to be
   * completed. Otherwise null.
   */
  readonly pendingReplacement: Replacement | null;
  /**
   * The address that the change introduces, if any. The leader probes it (tries to connect) before
   * proposing the change.
   */
  readonly newAddress: NewAddress | null;
}

/**
 * A request to replace the member `id` with a new member, which has the id `withId` and listens at
 * `address`.
 */
export interface Replacement {
  readonly id: NodeId;
  readonly withId: NodeId;
  readonly address: string;
  readonly force: boolean;
}

/** A member's new address. */
export interface NewAddress {
  readonly id: NodeId;
  readonly address: string;
  /**
   * Whether the member is being added. A new member need not be running yet when its address is
   * probed.
   */
  readonly isNewMember: boolean;
  /** The member that currently has this address, or null. */
  readonly currentOwner: NodeId | null;
}

export type Addresses = ReadonlyMap<NodeId, string>;

/**
 * Plans `change`, or returns the reason why it is invalid. `options.knownAddresses` holds every
 * member's address.
 */
export function planChange(
  view: RaftView,
  change: MembersChange,
  options: { readonly knownAddresses: Addresses; readonly force: boolean },
): MemberChangePlan | string {
  const { configuration } = view;
  const { knownAddresses, force } = options;
  if ("address" in change) {
    const { address } = change;
    const problem =
      checkAddressFormat(address) ??
      (force ? null : checkLoopback(change.id, address, knownAddresses));
    if (problem !== null) return problem;
  }
  switch (change.kind) {
    case "add":
      return planAdd(configuration, change, knownAddresses);
    case "promote":
      return planPromote(configuration, change.id, knownAddresses);
    case "remove":
      return planRemove(configuration, change.id, knownAddresses);
    case "updateAddress":
      return planAddressUpdate(configuration, change, knownAddresses);
    case "replace":
      return planReplace(view, { ...change, force }, { knownAddresses, hasCaughtUp: false });
  }
}

function planAdd(
  configuration: Configuration,
  { id, address, asLearner }: Extract<MembersChange, { kind: "add" }>,
  knownAddresses: Addresses,
): MemberChangePlan | string {
  const problem = checkNewMember(configuration, id, address, knownAddresses);
  if (problem !== null) return problem;
  const { voters, learners, staging } = configuration;
  const target = {
    voters,
    learners: [...learners, id],
    staging: asLearner ? staging : [...staging, id],
    addresses: withAddress(knownAddresses, id, address),
  };
  const addStep = `add ${id} at ${address} as a learner, which does not vote`;
  return {
    target,
    finalVoters: asLearner ? voters : [...voters, id],
    stepDescriptions: asLearner ? [addStep] : [addStep, describePromotion(id)],
    pendingReplacement: null,
    newAddress: { id, address, isNewMember: true, currentOwner: null },
  };
}

/**
 * Plans the promotion of a learner, or the confirmation of a provisional voter. A node that has
 * lost its data can rejoin under a new id, and so replace its earlier membership automatically.
 * That may be an accident, so the new voter is provisional until an operator confirms it.
 */
function planPromote(
  configuration: Configuration,
  id: NodeId,
  knownAddresses: Addresses,
): MemberChangePlan | string {
  const { voters, learners, staging } = configuration;
  if (voters.includes(id)) {
    if (!isProvisional(id, configuration)) return `${id} is already a voter`;
    const target = { voters, learners, staging, addresses: toAddressList(knownAddresses) };
    const stepDescriptions = [`make the provisional voter ${id} permanent`];
    return {
      target,
      finalVoters: voters,
      stepDescriptions,
      pendingReplacement: null,
      newAddress: null,
    };
  }
  if (!learners.includes(id)) return `${id} is not a member: add it first`;
  const target = {
    voters,
    learners,
    staging: including(staging, id),
    addresses: toAddressList(knownAddresses),
  };
  const finalVoters = [...voters, id];
  return {
    target,
    finalVoters,
    stepDescriptions: [describePromotion(id)],
    pendingReplacement: null,
    newAddress: null,
  };
}

function describePromotion(id: NodeId): string {
  return `promote ${id} to voter automatically once it has caught up`;
}

function planRemove(
  configuration: Configuration,
  id: NodeId,
  knownAddresses: Addresses,
): MemberChangePlan | string {
  const { voters, learners, staging } = configuration;
  if (![...voters, ...learners].includes(id)) return `${id} is not a member`;
  if (voters.length === 1 && voters.includes(id)) return `${id} is the only voter`;
  const target = {
    voters: without(voters, id),
    learners: without(learners, id),
    staging: without(staging, id),
    addresses: toAddressList(knownAddresses).filter((member) => member.id !== id),
  };
  const how = voters.includes(id) ? "by joint consensus" : "in one step, because it is not a voter";
  const stepDescriptions = [`remove ${id} permanently, ${how}`];
  return {
    target,
    finalVoters: target.voters,
    stepDescriptions,
    pendingReplacement: null,
    newAddress: null,
  };
}

function planAddressUpdate(
  configuration: Configuration,
  { id, address }: Extract<MembersChange, { kind: "updateAddress" }>,
  knownAddresses: Addresses,
): MemberChangePlan | string {
  const { voters, learners, staging } = configuration;
  if (![...voters, ...learners].includes(id)) return `${id} is not a member`;
  const target = { voters, learners, staging, addresses: withAddress(knownAddresses, id, address) };
  const oldAddress = knownAddresses.get(id) ?? "unknown";
  const step =
    oldAddress === address
      ? `keep ${id}'s address, ${address}`
      : `change ${id}'s address to ${address} (was ${oldAddress})`;
  const currentOwner = [...knownAddresses].find(
    (member) => member[0] !== id && member[1] === address,
  )?.[0];
  return {
    target,
    finalVoters: voters,
    stepDescriptions: [step],
    pendingReplacement: null,
    newAddress: { id, address, isNewMember: false, currentOwner: currentOwner ?? null },
  };
}

/**
 * Plans the next step of a replacement. The first step adds `withId` as a learner. Once that
 * learner has caught up, the second step removes `id` and gives its role to `withId`.
 * @param leaderKnowledge `knownAddresses` holds every member's address. `hasCaughtUp` says that the
 * new member recently had every committed entry. It need not have them all right now, because under
 * continuous writes it may always be slightly behind.
 */
export function planReplace(
  view: RaftView,
  { id, withId, address, force }: Replacement,
  leaderKnowledge: { readonly knownAddresses: Addresses; readonly hasCaughtUp: boolean },
): MemberChangePlan | string {
  const { knownAddresses, hasCaughtUp } = leaderKnowledge;
  const { voters, learners, staging } = view.configuration;
  if (id === withId) return `${id} cannot replace itself: names cannot be reused`;
  if (![...voters, ...learners].includes(id)) return `${id} is not a member`;
  const finalVoters = voters.includes(id) ? including(without(voters, id), withId) : voters;
  const isCaughtUp =
    hasCaughtUp ||
    view.peers.some(
      (peer) => peer.id === withId && peer.recentlyActive && peer.matchIndex >= view.commitIndex,
    );
  if (voters.includes(withId) || (learners.includes(withId) && isCaughtUp)) {
    const staysNonVoter = (one: NodeId): boolean => one !== id && !finalVoters.includes(one);
    const target = {
      voters: finalVoters,
      learners: learners.filter(staysNonVoter),
      staging: staging.filter(staysNonVoter),
      addresses: toAddressList(knownAddresses).filter((member) => member.id !== id),
    };
    const stepDescriptions = [`replace ${id} with ${withId} in one step`];
    return { target, finalVoters, stepDescriptions, pendingReplacement: null, newAddress: null };
  }
  const isNewMember = !learners.includes(withId);
  // The new member may reuse the address of the one it replaces, as when a host has lost its disk.
  // The probe verifies that `id` no longer responds there.
  const otherAddresses = new Map([...knownAddresses].filter(([member]) => member !== id));
  const problem = isNewMember
    ? checkNewMember(view.configuration, withId, address, otherAddresses)
    : null;
  if (problem !== null) return problem;
  const target = {
    voters,
    learners: including(learners, withId),
    staging: without(staging, withId),
    addresses: isNewMember
      ? withAddress(knownAddresses, withId, address)
      : toAddressList(knownAddresses),
  };
  const stepDescriptions = [
    `add ${withId} at ${knownAddresses.get(withId) ?? address} as a learner, which does not vote`,
    `replace ${id} with ${withId} in one step, once ${withId} has caught up ` +
      "(if the leader changes before then, repeat the request)",
  ];
  const newAddress = isNewMember ? { id: withId, address, isNewMember, currentOwner: null } : null;
  return {
    target,
    finalVoters,
    stepDescriptions,
    pendingReplacement: { id, withId, address, force },
    newAddress,
  };
}

/** Rejects an address that is malformed, or that peers cannot connect to. */
function checkAddressFormat(text: string): string | null {
  const address = parseAddress(text);
  if (address === null) return `"${text}" is not host:port`;
  if (address.port === 0) return `${text} needs a fixed port: 0 means any free port`;
  if (!WILDCARD_HOSTS.has(address.host)) return null;
  return `${text} is a wildcard address, which peers cannot connect to: use the machine's address`;
}

/**
 * Rejects a loopback address if some member is on another machine, because that member could not
 * reach the address.
 */
function checkLoopback(id: NodeId, text: string, knownAddresses: Addresses): string | null {
  if (!isLoopback(text)) return null;
  const remoteMember = [...knownAddresses].find(
    (member) => member[0] !== id && !isLoopback(member[1]),
  );
  if (remoteMember === undefined) return null;
  return (
    `${text} is a loopback address, but ${remoteMember[0]} is at ${remoteMember[1]}: use the machine's address, ` +
    "or force the change if every machine forwards that port"
  );
}

function isLoopback(address: string): boolean {
  return isLoopbackHost(parseAddress(address)?.host ?? "");
}

const WILDCARD_HOSTS: ReadonlySet<string> = new Set(["0.0.0.0", "::", "0"]);

function checkNewMember(
  { voters, learners, retired }: Configuration,
  id: NodeId,
  address: string,
  knownAddresses: Addresses,
): string | null {
  if ([...voters, ...learners].includes(id)) return `${id} is already a member`;
  if (retired.includes(id)) return `${id} was a member before, and names cannot be reused`;
  const addressOwner = [...knownAddresses].find((member) => member[1] === address);
  if (addressOwner === undefined) return null;
  const replaceCommand = `quorate member replace ${addressOwner[0]} ${id} ${address}`;
  return `${address} is the address of ${addressOwner[0]}; if that member is lost: ${replaceCommand}`;
}

function withAddress(knownAddresses: Addresses, id: NodeId, address: string): MemberAddress[] {
  return toAddressList(new Map([...knownAddresses, [id, address]]));
}

function toAddressList(knownAddresses: Addresses): MemberAddress[] {
  return [...knownAddresses].map(([id, address]) => ({ id, address }));
}

function including(ids: readonly NodeId[], id: NodeId): NodeId[] {
  return [...new Set([...ids, id])];
}

function without(ids: readonly NodeId[], id: NodeId): NodeId[] {
  return ids.filter((one) => one !== id);
}
