import type { Reservation, RestorePlan, WaitingStatus } from "../protocol/founding.ts";
import type { Founder, MemberAddress } from "../protocol/log-entry.ts";
import type { SurveyedNode } from "./ask-node.ts";
import { originOf } from "./planned-origin.ts";

/**
 * The result of asking every node for its status once. `quorate init`, which bootstraps a new
 * cluster, decides its next action from this result.
 */
export interface Survey {
  /**
   * The initial members of the new cluster, which are called its founders. Null until a node
   * without data has reported its `initial-cluster` setting.
   */
  readonly members: readonly MemberAddress[] | null;
  readonly nodes: readonly SurveyedNode[];
  /** The error for each node that did not reply, by address. */
  readonly unreachable: ReadonlyMap<string, string>;
}

/**
 * Why `init` or a restore did not finish. `what` is the summary, and `why` lists the causes.
 * - `unreachable`: nodes do not reply.
 * - `noLeader`: the cluster exists, but cannot serve requests.
 * - `refused`: a node cannot be an initial member.
 * - `denied`: a node denies the caller access.
 * - `mismatch`: the nodes belong to different clusters, or their settings disagree.
 * - `restoring`: a different restore has already begun on the nodes.
 * - `hasData`: a backup cannot be restored, because the cluster has data.
 * - `hasHistory`: the caller asked to restore the newest state in a backup archive, but the cluster
 * that produced that state is still running on these nodes.
 * - `unusable`: a node cannot restore this backup.
 */
export interface InitFailure {
  readonly code:
    | "unreachable"
    | "noLeader"
    | "refused"
    | "denied"
    | "mismatch"
    | "restoring"
    | "hasData"
    | "hasHistory"
    | "unusable";
  readonly what: string;
  readonly why: readonly string[];
}

/**
 * The next action of `init`. The kind `found` means "bootstrap the cluster", which takes two
 * phases. First, every initial member accepts the `reservation`, and thereby promises to join
 * exactly this cluster. Only then are the nodes told to create the cluster.
 */
export type InitStep =
  | { readonly kind: "done"; readonly leader: SurveyedNode }
  | { readonly kind: "found"; readonly reservation: Reservation }
  /** `wait`: the failure may be transient. `fail`: only the operator can fix it. */
  | ({ readonly kind: "wait" | "fail" } & InitFailure);

/**
 * Decides what `init` does next. It creates the cluster only if every listed node is reachable and
 * has no data.
 */
export function nextStep(survey: Survey): InitStep {
  const { nodes } = survey;
  const restoreDescriptions = nodes.flatMap(describeRestore);
  if (
    restoreDescriptions.length > 0 &&
    nodes.every((node) => waitingStatus(node)?.reason === "init")
  ) {
    const what = "a restore has begun on these nodes, so no empty cluster was created";
    return { kind: "fail", code: "restoring", what, why: restoreDescriptions };
  }
  const step = findFounders(survey);
  return step.kind === "ready" ? { kind: "found", reservation: reservationFor(step.nodes) } : step;
}

/**
 * The initial members of the new cluster, sorted by id, once all of them are reachable and have no
 * data.
 */
interface ReadyFounders {
  readonly kind: "ready";
  readonly nodes: readonly SurveyedNode[];
}

/**
 * Returns the initial members if all of them are ready to bootstrap the cluster. Otherwise returns
 * the step that `init` takes instead. With `mustMatchConfig`, `survey.members` must equal each
 * node's `initial-cluster` setting.
 */
export function findFounders(
  survey: Survey,
  mustMatchConfig = true,
): ReadyFounders | Exclude<InitStep, { kind: "found" }> {
  const { members, nodes, unreachable } = survey;
  const clusterMismatch = checkSameCluster(nodes);
  if (clusterMismatch !== null) return { kind: "fail", code: "mismatch", ...clusterMismatch };
  const nodesWithData = nodes.filter((node) => waitingStatus(node) === null);
  if (nodesWithData.length > 0) return stepForExistingCluster(nodesWithData, survey);
  const configMismatches =
    members === null || !mustMatchConfig
      ? []
      : nodes.flatMap((node) => describeConfigMismatch(node, members));
  if (configMismatches.length > 0) {
    const what = "the nodes are not configured alike, so nothing was initialized";
    return { kind: "fail", code: "mismatch", what, why: configMismatches };
  }
  const joiningNodes = nodes.filter((node) => waitingStatus(node)?.reason !== "init");
  if (joiningNodes.length > 0) {
    const what = "the cluster already exists, so nothing was changed";
    return { kind: "wait", code: "noLeader", what, why: joiningNodes.map(describeWaiting) };
  }
  const founders = (members ?? []).flatMap(({ address }) =>
    nodes.filter((node) => node.address === address),
  );
  if (members === null || founders.length < members.length) {
    const what = "not every node is reachable, so nothing was initialized";
    return { kind: "wait", code: "unreachable", what, why: [...unreachable.values()] };
  }
  const sorted = founders.toSorted((a, b) => (a.status.nodeId < b.status.nodeId ? -1 : 1));
  return { kind: "ready", nodes: sorted };
}

/**
 * The status of a node that has no data and is waiting to create or join a cluster. Null if the
 * node has data.
 */
export function waitingStatus({ status }: SurveyedNode): WaitingStatus | null {
  return status.waiting ?? null;
}

/**
 * If the node has accepted a reservation to restore a backup, returns one line that names the
 * backup. Otherwise returns an empty array.
 */
export function describeRestore(node: SurveyedNode): string[] {
  const { name, reservation } = waitingStatus(node) ?? {};
  const id = reservation?.restore?.backupId;
  return id === undefined
    ? []
    : [`${name} is reserved for the backup with the id ${id.slice(0, 16)}`];
}

/** Identifies each initial member by its node id and the id of its data directory (`incarnation`). */
export function toFounders(nodes: readonly SurveyedNode[]): Founder[] {
  return nodes.map(({ status }) => ({ id: status.nodeId, incarnation: status.incarnation }));
}

/**
 * Builds the reservation to send to the nodes. A reservation has a plan and a ballot number. The
 * plan names the initial members and any backup to restore. Plans are compared by their hashes,
 * which `originOf` computes.
 *
 * As in Paxos, a reservation with a higher ballot replaces one with a lower ballot. So if a node
 * has accepted a different plan, the new ballot must exceed the accepted ballot. Concurrent calls
 * with the same plan choose the same ballot, so neither call displaces the other's reservation.
 */
export function reservationFor(nodes: readonly SurveyedNode[], restore?: RestorePlan): Reservation {
  const plan = { founders: toFounders(nodes), ...(restore === undefined ? {} : { restore }) };
  const ballots = nodes.map((node) => {
    const acceptedReservation = waitingStatus(node)?.reservation ?? null;
    if (acceptedReservation === null) return 1;
    return originOf(acceptedReservation) === originOf(plan)
      ? acceptedReservation.ballot
      : acceptedReservation.ballot + 1;
  });
  return { ballot: Math.max(...ballots), ...plan };
}

function stepForExistingCluster(
  nodesWithData: readonly SurveyedNode[],
  { nodes, unreachable }: Survey,
): Exclude<InitStep, { kind: "found" }> {
  const leader = nodesWithData.find(
    ({ status }) => status.role === "leader" && status.commitIndex > 0,
  );
  if (leader !== undefined) return { kind: "done", leader };
  const names = nodesWithData.map(({ status }) => status.nodeId).join(", ");
  if (nodesWithData.every(({ status }) => status.members.length === 0)) {
    const what = `nothing was initialized: ${names} must be added to an existing cluster`;
    const why = ["each initial member needs auto-join and an empty data directory"];
    return { kind: "wait", code: "refused", what, why };
  }
  const nodesWithoutData = nodes.filter((node) => waitingStatus(node) !== null);
  return {
    kind: "wait",
    code: "noLeader",
    what: `the cluster already exists (its data is on ${names}), but has no leader`,
    why: [...nodesWithoutData.map(describeWaiting), ...unreachable.values()],
  };
}

/**
 * Returns a failure if the nodes belong to different clusters, or else null. Separately created
 * clusters may share a cluster id. So this also compares `hello.origin`, an id in each node's
 * handshake that is assigned when a cluster is bootstrapped, restored or recovered.
 */
function checkSameCluster(nodes: readonly SurveyedNode[]): Omit<InitFailure, "code"> | null {
  if (new Set(nodes.map(({ status }) => status.clusterId)).size > 1) {
    const why = nodes.map(({ address, status }) => `${address} belongs to ${status.clusterId}`);
    return { what: "the nodes have different cluster ids, so nothing was changed", why };
  }
  const initializedNodes = nodes.filter(({ hello }) => hello.origin !== undefined);
  if (new Set(initializedNodes.map(({ hello }) => hello.origin)).size <= 1) return null;
  return {
    what: "the nodes hold the data of separately created clusters, so nothing was changed",
    why: initializedNodes.map(({ hello }) => `${hello.from} has the lineage ${hello.origin}`),
  };
}

function describeConfigMismatch(node: SurveyedNode, members: readonly MemberAddress[]): string[] {
  const { name = "", initialCluster = [] } = waitingStatus(node) ?? {};
  const listed = members.find(({ address }) => address === node.address);
  if (listed === undefined) return [];
  if (listed.id !== name) return [`${node.address} is ${name}, but is listed as ${listed.id}`];
  const [own, expected] = [formatInitialCluster(initialCluster), formatInitialCluster(members)];
  return own === expected ? [] : [`${name} has initial-cluster ${own}, not ${expected}`];
}

function formatInitialCluster(members: readonly MemberAddress[]): string {
  return members.map(({ id, address }) => `${id}=${address}`).join(",");
}

function describeWaiting(node: SurveyedNode): string {
  const { name, text } = waitingStatus(node) ?? {};
  return `${name} ${text}`;
}
