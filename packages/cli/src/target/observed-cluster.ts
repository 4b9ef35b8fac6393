import { randomInt } from "node:crypto";
import { nameOfMember, type NodeId } from "@quorate/wire";
import type { QuorateClient } from "@quorate/client/lib";

import { connect } from "../connection/connect.ts";
import type { ClusterReport, NodeReport } from "../cluster/health/report-types.ts";
import {
  routeToNode,
  balancerOf,
  reconnectToObservedNodes,
} from "../cluster/observation/balanced-endpoint.ts";
import { explainDenial, missingRoleError } from "../connection/denial.ts";
import { isRedacted, statusOf } from "../cluster/health/node-health.ts";
import type { CommandContext } from "../input/context.ts";
import { CommandError } from "../shell/errors.ts";
import type { ExitReason } from "../shell/exit-codes.ts";
import type { CutOutcome, LinkCut, NodeAddress } from "../cluster/health/link-cuts.ts";
import { requestEach, linkFaultsForNode } from "../cluster/health/link-cuts.ts";
import { noFollowerError } from "./node-selector.ts";
import { observeCluster } from "../cluster/observation/observe.ts";
import type { Target } from "../cluster/target.ts";
import { resolveTarget } from "./resolve-target.ts";
import { noReplyError } from "./unreachable.ts";

const REQUEST_TIMEOUT_MS = 1_000;
const SELECTOR_KEYWORDS = ["leader", "follower", "random"];

/** The target cluster, with its members and their current state. */
export interface ObservedCluster {
  readonly context: CommandContext;
  readonly target: Target;
  readonly report: ClusterReport;
  readonly nodes: readonly NodeAddress[];
}

export async function observeTarget(
  context: CommandContext,
  target: Target = resolveTarget(context),
): Promise<ObservedCluster> {
  const report = await observeCluster(target, context.options.timeoutMs);
  if (report.members.length === 0) throw noReplyError(target, report);
  const members = report.nodes.filter((node) => node.health !== "retired");
  return { context, target, report, nodes: members.map(({ id, address }) => ({ id, address })) };
}

/**
 * Like {@link observeTarget}, but fails if the user lacks permission to see injected faults. The
 * nodes would hide the faults, and the command would wrongly conclude that there are none.
 */
export async function observeTargetWithFaults(context: CommandContext): Promise<ObservedCluster> {
  const observed = await observeTarget(context);
  const statuses = observed.report.nodes.flatMap((node) => statusOf(node) ?? []);
  if (statuses.some(isRedacted)) throw missingRoleError("fault injection", "faults");
  return observed;
}

/** The help text of an argument that {@link resolveMembers} resolves. */
export const MEMBER_HELP = "a node name, leader, follower or random";

/**
 * Resolves each node name or selector to one member's id. The selectors `follower` and `random`
 * avoid the other nodes in `names`, so `quorate link n1 follower` refers to two different nodes.
 */
export function resolveMembers(
  names: readonly string[],
  observed: Pick<ObservedCluster, "report" | "nodes">,
): NodeId[] {
  const { report, nodes } = observed;
  const ids = nodes.map(({ id }) => id);
  const explicitIds = names.map(
    (name) => idOfName(name, ids) ?? (name === "leader" ? report.leader?.id : undefined),
  );
  const selectedIds = new Set(explicitIds);
  return names.map((name, at) => {
    const unselected = report.nodes.filter(
      ({ id, role }) => role !== null && ids.includes(id) && !selectedIds.has(id),
    );
    const id = explicitIds[at] ?? pickMember(name, unselected, ids);
    selectedIds.add(id);
    return id;
  });
}

/** A member that joined through `auto-join` has an id such as `n3.4fa21c`, and can be named as `n3`. */
function idOfName(name: string, ids: readonly NodeId[]): NodeId | undefined {
  if (ids.includes(name)) return name;
  const matchingIds = ids.filter((id) => nameOfMember(id) === name);
  if (matchingIds.length <= 1) return matchingIds[0];
  throw new CommandError("usage", `"${name}" names several members: ${matchingIds.join(", ")}`, {
    try: ["use the full id", "quorate member list"],
  });
}

function pickMember(
  name: string,
  unselected: readonly NodeReport[],
  ids: readonly NodeId[],
): NodeId {
  if (!SELECTOR_KEYWORDS.includes(name)) {
    throw new CommandError("notFound", `there is no node "${name}"`, {
      why: [`nodes: ${ids.join(", ")}; or ${SELECTOR_KEYWORDS.join(", ")}`],
      try: ["quorate status"],
    });
  }
  const followers = unselected.filter(({ role }) => role === "follower");
  const picked = {
    follower: followers.find(({ memberRole }) => memberRole === "voter") ?? followers[0],
    random: unselected[randomInt(Math.max(1, unselected.length))],
  }[name];
  if (picked !== undefined) return picked.id;
  if (name === "follower" && ids.length === 1) throw noFollowerError();
  const wantedState = name === "random" ? "reachable" : `a ${name}`;
  throw new CommandError("notFound", `no eligible node is currently ${wantedState}`, {
    try: ["quorate status", "quorate why"],
  });
}

/** Resolves one node name or selector. An unknown name is passed on, for the leader to validate. */
export async function resolveMember(
  context: CommandContext,
  name: string,
  isEligible: (node: NodeReport) => boolean = () => true,
): Promise<NodeId> {
  if (!SELECTOR_KEYWORDS.includes(name)) {
    const target = resolveTarget(context);
    // The nodes of a local cluster never join automatically, so their ids are their names.
    if (target.cluster !== null) return name;
    const { members } = await observeCluster(target, context.options.timeoutMs);
    return (
      idOfName(
        name,
        members.map(({ id }) => id),
      ) ?? name
    );
  }
  const { report, nodes } = await observeTarget(context);
  const eligible = { ...report, nodes: report.nodes.filter(isEligible) };
  return resolveMembers([name], { nodes, report: eligible })[0] ?? name;
}

/** A client with a short timeout, for requests that a single node handles immediately. */
export async function createNodeClient(
  { context, target, report }: Omit<ObservedCluster, "nodes">,
  timeoutMaxMs: number = REQUEST_TIMEOUT_MS,
): Promise<QuorateClient> {
  const client = connect({
    endpoints: [...target.endpoints],
    timeoutMs: Math.min(timeoutMaxMs, context.options.timeoutMs),
  });
  try {
    await reconnectToObservedNodes(client, report.nodes);
  } catch (error) {
    await client.close();
    throw error;
  }
  return client;
}

export function reportsOf(
  { report }: ObservedCluster,
  nodes: readonly Pick<NodeAddress, "id">[],
): NodeReport[] {
  return report.nodes.filter(({ id }) => nodes.some((node) => node.id === id));
}

/**
 * Sends a request to each of these nodes, using a temporary client. Returns one outcome per node,
 * whose `error` is null if the node accepted the request.
 */
export async function sendToNodes(
  observed: ObservedCluster,
  nodes: readonly NodeAddress[],
  send: (client: QuorateClient, node: NodeAddress) => Promise<unknown>,
): Promise<CutOutcome[]> {
  await using client = await createNodeClient(observed);
  const reports = reportsOf(observed, nodes);
  const directlyReachable = reports.filter((node) => balancerOf(node) === null);
  const outcomes = await requestEach(directlyReachable, (node) => send(client, node));
  // Nodes behind a load balancer are contacted one at a time, because the client has only one
  // connection to the balancer.
  for (const node of reports.filter((report) => !directlyReachable.includes(report))) {
    const connectAndSend = async (): Promise<unknown> =>
      send(client, { id: node.id, address: await routeToNode(client, node) });
    outcomes.push(...(await requestEach([node], connectAndSend)));
  }
  return outcomes;
}

/** Replaces the injected link cuts (network partitions) on these nodes. */
export function sendLinkCuts(
  observed: ObservedCluster,
  nodes: readonly NodeAddress[],
  cuts: readonly LinkCut[],
  ttlMs: number,
): Promise<CutOutcome[]> {
  return sendToNodes(observed, nodes, (client, { id, address }) =>
    client.setFaults(address, linkFaultsForNode(id, cuts), ttlMs),
  );
}

/** The members that replied to the status query. */
export function reachableMembers({ nodes, report }: ObservedCluster): NodeAddress[] {
  const answering = report.nodes.filter(({ answer }) => answer.kind === "answered");
  return nodes.filter(({ id }) => answering.some((node) => node.id === id));
}

/** @throws CommandError `denied` if every node that replied has denied the request. */
export function throwIfAllDenied(
  { target }: ObservedCluster,
  outcomes: readonly CutOutcome[],
): void {
  const errors = outcomes.flatMap(({ error }) => error ?? []);
  const [denied] = errors.flatMap((error) => explainDenial(error, target) ?? []);
  if (denied !== undefined && exitReasonForOutcomes(outcomes) === "notApplied") throw denied;
}

/** Chooses the command's exit reason when not every node has acknowledged the request. */
export function exitReasonForOutcomes(outcomes: readonly CutOutcome[]): ExitReason {
  if (outcomes.some(({ error }) => error?.outcome === "unknown")) return "outcomeUnknown";
  return outcomes.some(({ error }) => error === null) ? "failed" : "notApplied";
}
