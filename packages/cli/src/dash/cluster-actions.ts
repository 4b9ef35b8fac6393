/* Keys that run a `quorate` command, and what they say of its effect first. */
import type { NodeId } from "@quorate/wire";
import type { Permissions, Plan } from "./actions.ts";
import type { ClusterAction } from "./keymap.ts";
import type { ClusterView, NodeRow } from "./select.ts";
import type { UiState } from "./ui-state.ts";

export const SIDES = ["A", "B", "C"] as const;

interface Situation {
  readonly view: ClusterView;
  readonly ui: UiState;
  readonly selected: NodeRow | null;
  readonly permissions: Permissions;
}

export function planCommand(action: ClusterAction, situation: Situation): Plan {
  const { view, selected, permissions } = situation;
  const { size, together } = view.report;
  if (selected === null) return refuse("no node is known");
  const isLocal = permissions.hasLocalActions;
  switch (action) {
    case "heal":
      return ask(["heal"], "heal? ends all cuts, weak lines, disk faults and gates");
    case "applyPartition": {
      const groups = groupsOf(situation).map((group) => group.join(","));
      if (groups.length < 2) return refuse("all are on one side: → moves the selected node");
      // The editor has shown the effect.
      return { kind: "run", deed: { kind: "command", words: ["partition", "--", ...groups] } };
    }
    case "moveLeader":
      return planMove(selected);
    case "addNode":
      if (!isLocal) return refuse("start the node on its host, then: quorate member add");
      return ask(["add-node"], `add a node? ${votesText(size + 1, together + 1)}`);
    case "removeNode": {
      const votes = Number(isVoter(view, selected.id));
      const left = votesText(
        size - votes,
        together - (selected.isStale || selected.condition === "cutOff" ? 0 : votes),
      );
      return ask(
        [...(isLocal ? ["remove-node"] : ["member", "remove"]), "--", selected.id],
        `remove ${selected.id} for ever? ${left}`,
      );
    }
    case "tour":
      return {
        kind: "ask",
        deed: { kind: "tour" },
        question: "take the tour? 2 minutes, on nodes of its own",
      };
  }
}

function planMove({ id, condition, lag }: NodeRow): Plan {
  if (condition !== "follower") return refuse(`only a follower can take over, and ${id} is none`);
  return ask(
    ["move-leader", "--", id],
    `make ${id} the leader? ${lag === 0 ? "it has the whole log" : `it lacks ${lag ?? "some"} entries`}`,
  );
}

function ask(words: readonly string[], question: string): Plan {
  return { kind: "ask", deed: { kind: "command", words }, question };
}

function refuse(why: string): Plan {
  return { kind: "refuse", why };
}

function votesText(voters: number, up: number): string {
  const safe = up - (Math.floor(voters / 2) + 1);
  return `then ${up}/${voters} up, ${safe < 0 ? "no quorum" : `${safe} may be lost`}`;
}

function isVoter({ report }: ClusterView, id: NodeId): boolean {
  return report.members.some((member) => member.id === id && member.voter);
}

function groupsOf({ view, ui }: Situation): NodeId[][] {
  const ids = view.report.members.map(({ id }) => id);
  return SIDES.map((_, side) => ids.filter((id) => (ui.sides.get(id) ?? 0) === side)).filter(
    ({ length }) => length > 0,
  );
}

/** What the sides of the editor would mean. */
export function effectOfPartition(situation: Situation): string {
  const { view } = situation;
  const groups = groupsOf(situation);
  if (groups.length < 2) return "all are on one side: nothing would be cut";
  const counts = (id: NodeId): boolean =>
    isVoter(view, id) && view.rows.some((row) => row.id === id && !row.isStale);
  const majority = groups.find((group) => group.filter(counts).length >= view.report.quorum);
  if (majority === undefined) return "no side has a majority: writes stop";
  const keepsLeader = majority.includes(view.report.leader?.id ?? "");
  return `{${majority.join(" ")}} ${keepsLeader ? "goes on" : "elects a new leader"}; the others cannot write`;
}
