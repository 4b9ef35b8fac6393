import { hasFeature } from "../kv/features.ts";
import type {
  ClusterId,
  Configuration,
  Hello,
  HelloRefused,
  NodeId,
  Origin,
  OriginId,
} from "@quorate/wire";
import { HISTORY_CAPABILITY, ORIGIN_CAPABILITY } from "@quorate/wire";

/** What a node knows of its own log, for telling whether another one's is of the same history. */
export interface OwnHistory {
  readonly clusterId: ClusterId;
  readonly nodeId: NodeId;
  readonly configuration: Configuration;
  /** Whether the configuration is committed: otherwise nobody is gone for good by it. */
  readonly isCommitted: boolean;
  /** Null: the history has none that is known to be committed. */
  readonly origin: Origin | null;
  /** Of the history whose member sent the first entries; null: that had none, or the log began here. */
  readonly joined: OriginId | null;
  /** The log has no entries, and no snapshot stands for any. */
  readonly isEmpty: boolean;
  /** False: damage has cut the end of the log, and it is not back yet. */
  readonly isWhole: boolean;
  /** Of its store. Absent: below 3. */
  readonly level?: number;
}

/**
 * Why the sender of `hello` may not exchange messages with this node, or null. Two logs that began
 * apart may agree in index and term and hold other entries, so that Raft's own check (§5.3) lets
 * them grow together. Both sides of a connection ask this of each other, and one objection is
 * enough: a node that has an origin requires the peer to show the same one, or to have no data that
 * could be of another history.
 *
 * `wasLetIn`: this node has let in the sender's data directory before.
 */
export function refuseHistory(
  own: OwnHistory,
  hello: Hello,
  wasLetIn: boolean,
): HelloRefused | null {
  const shown = own.origin?.id ?? own.joined;
  if (shown !== null && hello.origin !== undefined) {
    return hello.origin === shown ? refuseRelease(own, hello) : otherHistory(own, hello);
  }
  return own.isEmpty ? null : (refuseUnnamed(own, hello, wasLetIn) ?? refuseRelease(own, hello));
}

/** A release without the store's level would skip commands in the log, and its state would diverge. */
function refuseRelease(
  { nodeId, level = 1 }: Pick<OwnHistory, "nodeId" | "level">,
  hello: Hello,
): HelloRefused | null {
  if (!hasFeature({ level }, "epochs") || hello.capabilities.includes(HISTORY_CAPABILITY)) {
    return null;
  }
  return {
    type: "HelloRefused",
    code: "protocolVersion",
    message: `${hello.from} runs an earlier release, which cannot apply the log of ${nodeId}`,
    remedy: `start ${hello.from} with the release of the other members; its data stays`,
  };
}

/** As {@link refuseHistory}, where one of the two shows no origin. */
function refuseUnnamed(own: OwnHistory, hello: Hello, wasLetIn: boolean): HelloRefused | null {
  const { origin } = own;
  const canRead = hello.capabilities.includes(ORIGIN_CAPABILITY);
  const { retired } = own.configuration;
  // A removed server is still called until it has been told of its removal.
  const isKnown = [...membersIn(own.configuration), ...retired].includes(hello.from);
  if (origin !== null && isKnown && !canRead) return tooOld(own, hello);
  const isOfThis =
    origin === null
      ? hello.isEmpty === true || !knowsAllEver(own) || isKnown
      : canRead && (hello.isEmpty === true || (isKnown && isBehind(origin, hello, wasLetIn)));
  return isOfThis ? null : otherHistory(own, hello);
}

/**
 * Why the server that answered with `hello` cannot become a member of this cluster, as the end of a
 * sentence that names its address; null: nothing speaks against it. Stricter than
 * {@link refuseHistory}: it has to be of this history, or to have no data.
 */
export function refuseNewcomer(own: Omit<OwnHistory, "joined">, hello: Hello): string | null {
  const { clusterId, configuration, origin } = own;
  const { from, softwareVersion } = hello;
  // One that only gets another address is judged by its data directory.
  if (membersIn(configuration).includes(from)) return null;
  const isOfHistory = origin !== null && hello.origin === origin.id;
  if (!isOfHistory && (hello.isEmpty !== true || hello.origin !== undefined)) {
    return (
      `is ${from} with data of its own: it was bootstrapped apart, also as ${clusterId}, and its ` +
      "data cannot be merged; start it with --join and a new, empty data directory, then add it"
    );
  }
  const canReadOrigin = origin === null || hello.capabilities.includes(ORIGIN_CAPABILITY);
  if (canReadOrigin && refuseRelease(own, hello) === null) return null;
  return (
    `is ${from} of release ${softwareVersion}, which the members do not talk to any more; start it ` +
    "with their release, then add it"
  );
}

/**
 * Whether there never was a member that this node has not heard of, nor will be: it is the only one,
 * and nobody changes the members without it.
 */
function knowsAllEver({ nodeId, configuration, isCommitted, isWhole }: OwnHistory): boolean {
  const [only, ...others] = membersIn(configuration);
  return isWhole && isCommitted && only === nodeId && others.length === 0;
}

/** Whether it has entries from before the history was named, and not got to the one that names it. */
function isBehind(origin: Origin, { from, incarnation }: Hello, wasLetIn: boolean): boolean {
  const founder = origin.founders.find(({ id }) => id === from);
  return founder === undefined ? wasLetIn : founder.incarnation === incarnation;
}

function membersIn({ voters, votersOutgoing, learners }: Configuration): NodeId[] {
  return [...new Set([...voters, ...votersOutgoing, ...learners])];
}

function otherHistory({ clusterId, nodeId }: OwnHistory, hello: Hello): HelloRefused {
  const canRead = hello.capabilities.includes(ORIGIN_CAPABILITY);
  return {
    type: "HelloRefused",
    // The first release knows no other word for it, and closes on one that it does not know.
    code: canRead ? "otherHistory" : "wrongCluster",
    message:
      `${nodeId} and ${hello.from} have data of two clusters, which were bootstrapped apart, ` +
      `both as ${clusterId}`,
    remedy:
      "one of them keeps its data; the other, to join it, starts with --join and a new, empty " +
      "data directory",
  };
}

function tooOld({ nodeId }: OwnHistory, { from, softwareVersion }: Hello): HelloRefused {
  return {
    type: "HelloRefused",
    code: "protocolVersion",
    message: `${from} runs release ${softwareVersion}, which cannot show ${nodeId} whose data it has`,
    remedy: `start ${from} with the release of the other members; its data stays`,
  };
}
