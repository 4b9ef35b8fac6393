import type { NodeId } from "@quorate/wire";

import type { ClusterReport } from "../../cluster/cluster-report.ts";
import { reportCluster } from "../../cluster/cluster-report.ts";
import { describeMargin } from "../../cluster/cluster-wording.ts";
import { ClusterWatch } from "../../cluster/cluster-watch.ts";
import type { CommandLine } from "../../shell/command-line.ts";
import { durationArgument } from "../../shell/command-line.ts";
import type { CommandContext } from "../../shell/context.ts";
import { formatDuration } from "../../shell/durations.ts";
import { CommandError } from "../../shell/errors.ts";
import { addressOf } from "../../local-cluster/cluster-file.ts";
import type { LocalNode } from "../../local-cluster/cluster-file.ts";
import { newNode } from "../../local-cluster/grow.ts";
import type { LaunchedNode } from "../../local-cluster/launch.ts";
import { launchNodes } from "../../local-cluster/launch.ts";
import type { LocalCluster } from "../../local-cluster/local-cluster.ts";
import type { Admission } from "../../cluster/member-progress.ts";
import { admissionOf } from "../../cluster/member-progress.ts";
import { observeCluster } from "../../cluster/observe.ts";
import { processFields } from "../../output/nodes-table.ts";
import { reportFields } from "../../output/status-table.ts";
import { requireLocalCluster } from "../../cluster/target.ts";
import { lock, targetOf } from "./lifecycle.ts";
import { PLAIN_CHANGE, requestChange } from "../cluster/member-request.ts";

const EXAMPLES = `
Examples:
  quorate add-node             the next free name: n4, n5, …
  quorate add-node n7
  quorate add-node --learner   it follows and never votes, until: quorate member promote

The new node receives all data while the others go on. It votes when it has caught up. A name is
used only once, even after remove-node.
`;

/** If the node has no vote and is sent nothing for this long, something is wrong. */
const STILL_MS = 60_000;

interface AddNodeOptions {
  readonly learner: boolean;
  /** False: `--no-wait`. True: neither flag. */
  readonly wait: number | boolean;
}

export const ADD_AND_WAIT: AddNodeOptions = { learner: false, wait: true };

/** Undoes the start of a node that the cluster did not accept. Nobody else knows of it. */
async function takeBack(cluster: LocalCluster, id: NodeId): Promise<void> {
  await cluster.kill(id, "quorate add-node (taken back)");
  cluster.removeNode(id, { wasMember: false, purge: true });
}

async function launchJoining(
  context: CommandContext,
  cluster: LocalCluster,
  node: LocalNode,
  signal: AbortSignal,
): Promise<LaunchedNode> {
  cluster.addNode(node);
  try {
    const options = { signal, reason: "quorate add-node", areNew: true };
    const [launched] = await launchNodes(cluster, [node.id], options);
    if (launched === undefined) throw new Error(`${node.id} was not started`);
    const where = `${node.id} answers on ${addressOf(node)} (pid ${launched.run.pid})`;
    context.printer.line(`${context.printer.paint("good", "✓")} ${where}`);
    return launched;
  } catch (error) {
    await takeBack(cluster, node.id);
    throw error;
  }
}

/** Asks the members to accept the node. If they refuse, everything about the node is undone. */
async function admit(
  context: CommandContext,
  cluster: LocalCluster,
  node: LocalNode,
  asLearner: boolean,
): Promise<void> {
  const change = { kind: "add", id: node.id, address: addressOf(node), asLearner } as const;
  try {
    await requestChange(context, targetOf(cluster), change, PLAIN_CHANGE);
  } catch (error) {
    const mayBeMember = error instanceof CommandError && error.code === "outcomeUnknown";
    if (!mayBeMember) await takeBack(cluster, node.id);
    throw error;
  }
}

function givenUp(id: NodeId, admission: Admission | null, waitedMs: number): CommandError {
  const isGivenUp = admission?.kind === "learner";
  const what = isGivenUp
    ? `${id} follows, but has no vote: it was too slow or silent for ten rounds`
    : `${id} has no vote after ${formatDuration(waitedMs)}`;
  const progress = admission?.kind === "staging" ? [admission.progress] : [];
  return new CommandError("checkFailed", what, {
    why: isGivenUp ? [] : [...progress, "it is made a voter as soon as it has caught up"],
    try: [...(isGivenUp ? [`quorate member promote ${id}`] : []), "quorate member list"],
  });
}

/** Waits until the new member votes. On a terminal it shows the progress. */
async function waitForVote(
  context: CommandContext,
  cluster: LocalCluster,
  id: NodeId,
  longestMs: number | null,
): Promise<ClusterReport> {
  const began = performance.now();
  const watch = new ClusterWatch(targetOf(cluster));
  let toldProgress = "";
  let wasStaging = false;
  const look = (report: ClusterReport): Admission | null => {
    const admission = admissionOf(report, id);
    // The leader may report the vote before the other nodes have answered, and they would be shown
    // as down.
    if (admission === null || !watch.hasHeardAll()) return null;
    if (admission.kind === "staging") {
      wasStaging = true;
      if (admission.progress !== toldProgress) {
        context.printer.progress(`${id} ${admission.progress}`);
      }
      toldProgress = admission.progress;
      return null;
    }
    // Until it was seen staging, a leader that does not list it has only not heard of it yet.
    return admission.kind === "voter" || wasStaging ? admission : null;
  };
  try {
    const stillMs = longestMs === null ? STILL_MS : Infinity;
    const { found } = await watch.whileMoving(look, { stillMs, longestMs }, null);
    const report = watch.report();
    const tookMs = performance.now() - began;
    if (found?.kind !== "voter") throw givenUp(id, admissionOf(report, id), tookMs);
    const took = formatDuration(tookMs);
    const { printer } = context;
    printer.line(
      `${printer.paint("good", "✓")} ${id} votes after ${took}. ${describeMargin(report)}.`,
    );
    return report;
  } finally {
    await watch.close();
  }
}

/**
 * Starts a new node, lets it join, and waits until it votes. The caller holds the cluster's lock.
 * Resolves with the node's name.
 */
export async function growByOne(
  context: CommandContext,
  cluster: LocalCluster,
  id: NodeId | null,
  options: AddNodeOptions,
): Promise<{ id: NodeId; report: ClusterReport }> {
  const signal = context.interrupts.claim();
  const node = await newNode(cluster, id);
  await launchJoining(context, cluster, node, signal);
  await admit(context, cluster, node, options.learner);
  const isAwaited = !options.learner && options.wait !== false;
  const longestMs = typeof options.wait === "number" ? options.wait : null;
  if (isAwaited) {
    return { id: node.id, report: await waitForVote(context, cluster, node.id, longestMs) };
  }
  const how = options.learner ? "follows as a learner" : "catches up, and votes when it has";
  context.printer.line(`${context.printer.paint("good", "✓")} ${node.id} ${how}.`);
  return { id: node.id, report: reportCluster(await observeCluster(targetOf(cluster))) };
}

async function addNode(
  context: CommandContext,
  id: string | undefined,
  options: AddNodeOptions,
): Promise<void> {
  const cluster = requireLocalCluster(context);
  const held = await lock(context, cluster.name, null);
  try {
    cluster.reload();
    const grown = await growByOne(context, cluster, id ?? null, options);
    const undo = context.printer.hints.in(`Undo: quorate remove-node ${grown.id}`);
    context.printer.line(context.printer.paint("dim", undo));
    context.printer.document("AddNodeResult", {
      id: grown.id,
      process: processFields(cluster.node(grown.id)),
      status: reportFields(grown.report),
    });
  } finally {
    held.release();
  }
}

export function addAddNodeCommand({ program, act }: CommandLine): void {
  program
    .command("add-node")
    .summary("start one more node and let it join the cluster")
    .description("Starts a node on this machine and lets it catch up. Then it votes.")
    .argument("[id]", "its name; default: the next one that was never used")
    .option("--learner", "the node follows, and has no vote", false)
    .option(
      "--wait [duration]",
      "longest wait for its vote (default: as long as it makes progress)",
      durationArgument,
    )
    .option("--no-wait", "return as soon as it is a member")
    .addHelpText("after", EXAMPLES)
    .action((id: string | undefined, options: AddNodeOptions) =>
      act((context) => addNode(context, id, options)),
    );
}
