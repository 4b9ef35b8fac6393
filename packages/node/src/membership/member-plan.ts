import type { Configuration, MemberAddress, MembersChange, NodeId } from "@quorate/wire";
import { parseAddress } from "@quorate/wire/net";
import type { ConfigurationTarget, RaftView } from "../raft/index.ts";

/** What an operator's wish comes to, as the members stand now. */
export interface MemberPlan {
  /** What the leader proposes first. */
  readonly target: ConfigurationTarget;
  /** The voters once the whole change is done. */
  readonly votersAtLast: readonly NodeId[];
  /** For people. */
  readonly steps: readonly string[];
  /** The member that is removed once `withId` has caught up. */
  readonly replaces: Replacement | null;
  /** An address that was not in force before: it is asked who answers there. */
  readonly place: NewPlace | null;
}

/** One member takes the place of another. */
export interface Replacement {
  readonly id: NodeId;
  readonly withId: NodeId;
  readonly address: string;
  readonly force: boolean;
}

/** Where a member is to be reached from now on. */
export interface NewPlace {
  readonly id: NodeId;
  readonly address: string;
  /** Whether it is added now: then it may be started later. */
  readonly isNewcomer: boolean;
  /** Whose address that is as far as the members know; null: nobody's. */
  readonly takenBy: NodeId | null;
}

/** Members' addresses. */
export type Addresses = ReadonlyMap<NodeId, string>;

/** Plans `change`, or says why it cannot be meant. `known`: every member's address. */
export function planChange(
  view: RaftView,
  change: MembersChange,
  options: { readonly known: Addresses; readonly force: boolean },
): MemberPlan | string {
  const { configuration } = view;
  const { known, force } = options;
  if ("address" in change) {
    const { address } = change;
    const fault =
      faultOfAddress(address) ?? (force ? null : faultOfLoopback(change.id, address, known));
    if (fault !== null) return fault;
  }
  switch (change.kind) {
    case "add":
      return planAdd(configuration, change, known);
    case "promote":
      return planPromote(configuration, change.id, known);
    case "remove":
      return planRemove(configuration, change.id, known);
    case "updateAddress":
      return planAddress(configuration, change, known);
    case "replace":
      return planReplace(view, { ...change, force }, { known, hasCaughtUp: false });
  }
}

function planAdd(
  configuration: Configuration,
  { id, address, asLearner }: Extract<MembersChange, { kind: "add" }>,
  known: Addresses,
): MemberPlan | string {
  const fault = faultOfNew(configuration, id, address, known);
  if (fault !== null) return fault;
  const { voters, learners, staging } = configuration;
  const target = {
    voters,
    learners: [...learners, id],
    staging: asLearner ? staging : [...staging, id],
    addresses: withAddress(known, id, address),
  };
  const added = `add ${id} at ${address} as a learner: it has no vote`;
  return {
    target,
    votersAtLast: asLearner ? voters : [...voters, id],
    steps: asLearner ? [added] : [added, promotionOf(id)],
    replaces: null,
    place: { id, address, isNewcomer: true, takenBy: null },
  };
}

function planPromote(
  configuration: Configuration,
  id: NodeId,
  known: Addresses,
): MemberPlan | string {
  const { voters, learners, staging } = configuration;
  if (voters.includes(id)) return `${id} votes already`;
  if (!learners.includes(id)) return `${id} is no member: add it first`;
  const target = { voters, learners, staging: union(staging, id), addresses: listOf(known) };
  const votersAtLast = [...voters, id];
  return { target, votersAtLast, steps: [promotionOf(id)], replaces: null, place: null };
}

function promotionOf(id: NodeId): string {
  return `make ${id} a voter as soon as it has caught up: whoever leads does so by itself`;
}

function planRemove(
  configuration: Configuration,
  id: NodeId,
  known: Addresses,
): MemberPlan | string {
  const { voters, learners, staging } = configuration;
  if (![...voters, ...learners].includes(id)) return `${id} is no member`;
  if (voters.length === 1 && voters.includes(id)) return `${id} is the only voter`;
  const target = {
    voters: without(voters, id),
    learners: without(learners, id),
    staging: without(staging, id),
    addresses: listOf(known).filter((member) => member.id !== id),
  };
  const how = voters.includes(id) ? "by joint consensus" : "in one step: it has no vote";
  const steps = [`remove ${id} for ever, ${how}`];
  return { target, votersAtLast: target.voters, steps, replaces: null, place: null };
}

function planAddress(
  configuration: Configuration,
  { id, address }: Extract<MembersChange, { kind: "updateAddress" }>,
  known: Addresses,
): MemberPlan | string {
  const { voters, learners, staging } = configuration;
  if (![...voters, ...learners].includes(id)) return `${id} is no member`;
  const target = { voters, learners, staging, addresses: withAddress(known, id, address) };
  const before = known.get(id) ?? "an address that is not known";
  const step =
    before === address
      ? `reach ${id} at ${address}, as before`
      : `reach ${id} at ${address}, no more at ${before}`;
  const takenBy = [...known].find((member) => member[0] !== id && member[1] === address)?.[0];
  return {
    target,
    votersAtLast: voters,
    steps: [step],
    replaces: null,
    place: { id, address, isNewcomer: false, takenBy: takenBy ?? null },
  };
}

/**
 * @param facts `hasCaughtUp`: the new member had all that was committed a moment ago. Under writes it
 * need not have what has been committed since, and may never be seen to.
 */
export function planReplace(
  view: RaftView,
  { id, withId, address, force }: Replacement,
  facts: { readonly known: Addresses; readonly hasCaughtUp: boolean },
): MemberPlan | string {
  const { known, hasCaughtUp } = facts;
  const { voters, learners, staging } = view.configuration;
  if (id === withId) return `${id} cannot take its own place: an id is used once`;
  if (![...voters, ...learners].includes(id)) return `${id} is no member`;
  const votersAtLast = voters.includes(id) ? union(without(voters, id), withId) : voters;
  const isCaughtUp =
    hasCaughtUp ||
    view.peers.some(
      (peer) => peer.id === withId && peer.recentlyActive && peer.matchIndex >= view.commitIndex,
    );
  if (voters.includes(withId) || (learners.includes(withId) && isCaughtUp)) {
    const isKept = (one: NodeId): boolean => one !== id && !votersAtLast.includes(one);
    const target = {
      voters: votersAtLast,
      learners: learners.filter(isKept),
      staging: staging.filter(isKept),
      addresses: listOf(known).filter((member) => member.id !== id),
    };
    const steps = [`put ${withId} in the place of ${id}, in one step`];
    return { target, votersAtLast, steps, replaces: null, place: null };
  }
  const isNewcomer = !learners.includes(withId);
  // A host that lost its disk keeps its address. The probe makes sure that `id` no longer answers there.
  const others = new Map([...known].filter(([member]) => member !== id));
  const fault = isNewcomer ? faultOfNew(view.configuration, withId, address, others) : null;
  if (fault !== null) return fault;
  const target = {
    voters,
    learners: union(learners, withId),
    staging: without(staging, withId),
    addresses: isNewcomer ? withAddress(known, withId, address) : listOf(known),
  };
  const steps = [
    `add ${withId} at ${known.get(withId) ?? address} as a learner: it has no vote`,
    `put ${withId} in the place of ${id}, in one step, as soon as it has caught up ` +
      "(should another node become the leader before that, ask again)",
  ];
  const place = isNewcomer ? { id: withId, address, isNewcomer, takenBy: null } : null;
  return { target, votersAtLast, steps, replaces: { id, withId, address, force }, place };
}

/** Of an address that leads nowhere, or to another place from each machine. */
function faultOfAddress(text: string): string | null {
  const address = parseAddress(text);
  if (address === null) return `"${text}" is not host:port`;
  if (address.port === 0) return `${text} has no port: 0 is any free one`;
  if (!EVERYWHERE.has(address.host)) return null;
  return `${text} is where a node listens, not where others reach it: name its machine`;
}

/** The leader may well reach itself there, and nobody else can. */
function faultOfLoopback(id: NodeId, text: string, known: Addresses): string | null {
  if (!isLoopback(text)) return null;
  const other = [...known].find((member) => member[0] !== id && !isLoopback(member[1]));
  if (other === undefined) return null;
  return (
    `${text} leads each machine to itself, and ${other[0]} is at ${other[1]}: name the machine, ` +
    "or use --force where each of them forwards that port"
  );
}

function isLoopback(address: string): boolean {
  const host = parseAddress(address)?.host ?? "";
  return host === "localhost" || host === "::1" || host.startsWith("127.");
}

const EVERYWHERE: ReadonlySet<string> = new Set(["0.0.0.0", "::", "0"]);

function faultOfNew(
  { voters, learners, retired }: Configuration,
  id: NodeId,
  address: string,
  known: Addresses,
): string | null {
  if ([...voters, ...learners].includes(id)) return `${id} is a member already`;
  if (retired.includes(id)) return `${id} was a member before, and an id is used once`;
  const other = [...known].find((member) => member[1] === address);
  if (other === undefined) return null;
  const replace = `quorate member replace ${other[0]} ${id} ${address}`;
  return `${address} is the address of ${other[0]}; if that member is lost: ${replace}`;
}

function withAddress(known: Addresses, id: NodeId, address: string): MemberAddress[] {
  return listOf(new Map([...known, [id, address]]));
}

function listOf(known: Addresses): MemberAddress[] {
  return [...known].map(([id, address]) => ({ id, address }));
}

function union(ids: readonly NodeId[], id: NodeId): NodeId[] {
  return [...new Set([...ids, id])];
}

function without(ids: readonly NodeId[], id: NodeId): NodeId[] {
  return ids.filter((one) => one !== id);
}
