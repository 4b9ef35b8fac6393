/*
 * Keyboard shortcuts that run a `quorate` command, and the confirmation prompts that describe each
 * command's effect.
 */
import { isSlow, type NodeId } from "@quorate/wire";
import { workingNodeIds } from "../../cluster/health/cluster-report.ts";
import { tolerableFailures, votingGroups } from "../../cluster/health/safe-losses.ts";
import type { Permissions, ActionPlan } from "./actions.ts";
import { liveScene } from "../diagram/live-scene.ts";
import type { ClusterAction } from "./keymap.ts";
import type { ClusterView, NodeRow } from "../../dash-state/select.ts";
import type { UiState } from "./ui-state.ts";

/**
 * In the dashboard's partition editor, the user sets up a network partition by assigning each node
 * to a side. These are the labels of the sides.
 */
export const PARTITION_SIDE_LABELS = ["A", "B", "C"] as const;

/** Placeholder for a node that has no id yet. No real id contains a space. */
const NEW_NODE_ID = "new node";

/** The state that decides which keyboard shortcuts are enabled, and what they do. */
export interface ShortcutContext {
  readonly view: ClusterView;
  readonly ui: UiState;
  readonly selected: NodeRow | null;
  readonly permissions: Permissions;
}

export function planCommand(action: ClusterAction, context: ShortcutContext): ActionPlan {
  const { selected } = context;
  if (selected === null) return refuse("no node is known");
  switch (action) {
    case "heal":
      return askToConfirm(["heal"], "heal? clears all partitions, link and disk faults, and gates");
    case "applyPartition": {
      const groups = partitionGroups(context).map((group) => group.join(","));
      if (groups.length < 2) return refuse("all nodes are on one side; → moves the selected node");
      // Do not ask for confirmation, because the partition editor has already shown the effect.
      return {
        kind: "run",
        task: { kind: "command", commandArgs: ["partition", "--", ...groups] },
      };
    }
    case "moveLeader":
      return planLeaderTransfer(selected);
    case "timeOut":
      return planElectionTimeout(selected);
    case "addNode":
    case "removeNode":
      return planMembershipChange(action, selected.id, context);
    case "tour":
      return {
        kind: "ask",
        task: { kind: "tour" },
        question: "take the tour? it takes over 3 minutes and uses a separate cluster",
      };
  }
}

/**
 * Plans a forced election timeout on a node, without asking for confirmation. A prompt would make
 * it hard to cause a split vote: the user must time out two nodes before either receives the
 * other's vote request.
 */
function planElectionTimeout({ id, address, status, localNode }: NodeRow): ActionPlan {
  // Do not require an up-to-date status. A node that has just restarted may already accept the
  // request, although the dashboard has not received its new status yet.
  if (status === null || (localNode !== null && localNode.state !== "running")) {
    return refuse(`${id} is not running, so it cannot time out`);
  }
  if (!isSlow(status)) return refuse("this key needs a slow cluster; try: quorate up --slow");
  return { kind: "run", task: { kind: "timeOut", nodeId: id, address } };
}

function planLeaderTransfer({ id, condition, lag }: NodeRow): ActionPlan {
  if (condition !== "follower") {
    return refuse(`${id} is not a follower, so it cannot become the leader`);
  }
  return askToConfirm(
    ["move-leader", "--", id],
    `make ${id} the leader? ${lag === 0 ? "its log is up to date" : `it is ${lag ?? "some"} entries behind`}`,
  );
}

function askToConfirm(commandArgs: readonly string[], question: string): ActionPlan {
  return { kind: "ask", task: { kind: "command", commandArgs }, question };
}

function refuse(why: string): ActionPlan {
  return { kind: "refuse", why };
}

function planMembershipChange(
  action: "addNode" | "removeNode",
  id: NodeId,
  { view: { report }, permissions: { hasLocalActions } }: ShortcutContext,
): ActionPlan {
  if (report.failureTolerance < 0) {
    return refuse("a membership change needs a quorum; try: quorate why no-leader");
  }
  const [voters = []] = votingGroups(report.members);
  const working = workingNodeIds(report);
  const describeEffect = (newVoters: readonly NodeId[], available: readonly NodeId[]): string => {
    const toleratedFailures = tolerableFailures([newVoters], available, report.cuts);
    const availableVoterCount = newVoters.filter((voterId) => available.includes(voterId)).length;
    return `then ${availableVoterCount}/${newVoters.length} up, ${toleratedFailures < 0 ? "no quorum" : `tolerates ${toleratedFailures}`}`;
  };
  if (action === "removeNode") {
    const remainingVoters = voters.filter((voterId) => voterId !== id);
    return askToConfirm(
      [...(hasLocalActions ? ["remove-node"] : ["member", "remove"]), "--", id],
      `remove ${id} permanently? ${describeEffect(remainingVoters, working)}`,
    );
  }
  if (!hasLocalActions) return refuse("start the node on its host, then: quorate member add");
  return askToConfirm(
    ["add-node"],
    `add a node? ${describeEffect([...voters, NEW_NODE_ID], [...working, NEW_NODE_ID])}`,
  );
}

/**
 * The side of each node when the partition editor opens. Uses the current network partition if
 * there is one that the editor can show, and otherwise the user's last choice.
 */
export function initialSides({ view, ui }: ShortcutContext): UiState["partitionSides"] {
  const { partitionSides } = liveScene(view, null);
  if (partitionSides.length === 0 || partitionSides.length > PARTITION_SIDE_LABELS.length) {
    return ui.partitionSides;
  }
  return new Map(partitionSides.flatMap(({ nodes }, side) => nodes.map((id) => [id, side])));
}

function partitionGroups({ view, ui }: ShortcutContext): NodeId[][] {
  const ids = view.report.members.map(({ id }) => id);
  return PARTITION_SIDE_LABELS.map((_, side) =>
    ids.filter((id) => (ui.partitionSides.get(id) ?? 0) === side),
  ).filter(({ length }) => length > 0);
}

/** Describes the effect of the partition that is selected in the editor. */
export function effectOfPartition(context: ShortcutContext): string {
  const { view } = context;
  const groups = partitionGroups(context);
  if (groups.length < 2) return "all nodes are on one side: no link would be cut";
  const voterSets = votingGroups(view.report.members);
  const working = workingNodeIds(view.report);
  const majoritySide = groups.find(
    (group) =>
      tolerableFailures(
        voterSets,
        group.filter((id) => working.includes(id)),
      ) >= 0,
  );
  if (majoritySide === undefined) return "no side has a majority: writes stop";
  const keepsLeader = majoritySide.includes(view.report.leader?.id ?? "");
  return `{${majoritySide.join(" ")}} ${keepsLeader ? "keeps its leader" : "elects a new leader"}; the others cannot write`;
}
