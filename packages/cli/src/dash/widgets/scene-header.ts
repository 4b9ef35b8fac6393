/*
 * The two header lines above the dashboard's cluster diagram. The header and the diagram are
 * computed from the same `Scene`, a snapshot of the cluster's state, so they cannot contradict each
 * other.
 */
import { isMember } from "../../playback/membership.ts";
import { isAvailable, leadersIn, networkFault } from "../diagram/scene-facts.ts";
import type { Scene, SceneNode } from "../diagram/scene.ts";
import { printable } from "../text/format.ts";
import type { Paint } from "../text/paint.ts";
import { firstThatFits, type HeaderPart } from "./header.ts";
import { noteLine } from "./layout.ts";

/**
 * The pieces of header text that describe the cluster: its health, how many nodes are up, its
 * leaders and the term.
 */
export function clusterStateParts(scene: Scene): HeaderPart[] {
  const members = membersIn(scene);
  const [leader, ...otherLeaders] = leadersIn(scene);
  const term = leader?.term ?? Math.max(0, ...members.map((node) => node.term ?? 0));
  return [
    healthPart(scene),
    { text: `${members.filter(isAvailable).length}/${members.length} up`, tone: "plain" },
    ...(leader === undefined ? [] : [leaderPart(leader, "")]),
    { text: `term ${term}`, tone: "plain" },
    ...otherLeaders.map((other) => leaderPart(other, ` (term ${other.term ?? "?"})`)),
  ];
}

/**
 * The first header line: `name` and the cluster's state on the left, and the text `right` at the
 * right edge. Parts are dropped until the line fits. `right` goes last, because only it tells where
 * a story stands, while the diagram repeats the state.
 */
export function sceneHeader(
  scene: Scene,
  { name, right }: { readonly name: string; readonly right: string },
  columns: number,
  paint: Paint,
): string {
  const state = clusterStateParts(scene);
  const stateWithName: HeaderPart[] = [{ text: name, tone: "bold" }, ...state];
  const shorterStates = state.map((_, dropCount) => state.slice(0, state.length - dropCount));
  return firstThatFits(
    [
      ...[stateWithName, ...shorterStates].map((parts) => [parts, right] as const),
      ...shorterStates.map((parts) => [parts, ""] as const),
    ],
    columns,
    paint,
  );
}

/** A line that lists the cluster's problems or, if it has none, how many nodes form a majority. */
export function sceneSummary(scene: Scene, columns: number, paint: Paint): string {
  const problems = problemsIn(scene);
  if (problems.length > 0) return paint.tone("warning", noteLine(problems.join("; "), columns));
  const majorities = voterSets(scene).map(
    (ids) => `${Math.floor(ids.length / 2) + 1} of ${ids.join(" ")}`,
  );
  const text = majorities.length === 0 ? "" : `a majority is ${majorities.join(", and ")}`;
  return paint.tone("dim", noteLine(text, columns));
}

function leaderPart({ id, role }: SceneNode, suffix: string): HeaderPart {
  const text = `leader ${printable(id)}${suffix}`;
  return role === "leader" ? { text, tone: "leader" } : { text: `old ${text}`, tone: "bad" };
}

function membersIn({ nodes }: Scene): SceneNode[] {
  return nodes.filter(({ membership }) => isMember(membership));
}

/**
 * The sets of voters that each need a majority: the old and new sets during joint consensus, and
 * otherwise a single set.
 */
function voterSets(scene: Scene): (readonly string[])[] {
  const { jointConfig = null } = scene;
  if (jointConfig !== null) return [jointConfig.old, jointConfig.new];
  const voters = membersIn(scene).filter(({ membership }) => membership === "voter");
  return voters.length === 0 ? [] : [voters.map(({ id }) => id)];
}

function problemsIn(scene: Scene): string[] {
  const fault = networkFault(scene);
  const nodeProblems = membersIn(scene).flatMap((node) => {
    if (!isAvailable(node) && node.role !== "unknown") return [`${node.id} is ${node.role}`];
    const remark = node.note ?? (node.role === "unknown" ? "no reply" : null);
    return remark === null || node.membership === "learner" ? [] : [`${node.id}: ${remark}`];
  });
  return fault === null ? nodeProblems : [fault, ...nodeProblems];
}

function healthPart(scene: Scene): HeaderPart {
  const { nodes, partitionSides } = scene;
  const { length: leaderCount } = leadersIn(scene);
  if (leaderCount > 1) {
    return { text: `△ ${leaderCount === 2 ? "TWO" : leaderCount} LEADERS`, tone: "warning" };
  }
  if (nodes.every(({ role }) => role === "unknown")) return { text: "… CONNECTING", tone: "dim" };
  const availableIds = new Set(nodes.filter(isAvailable).map(({ id }) => id));
  const hasQuorum =
    partitionSides.length > 0
      ? partitionSides.some((side) => side.hasQuorum)
      : voterSets(scene).every(
          (ids) => 2 * ids.filter((id) => availableIds.has(id)).length > ids.length,
        );
  if (!hasQuorum) return { text: "✗ NO QUORUM", tone: "bad" };
  if (leaderCount === 0) return { text: "△ NO LEADER", tone: "warning" };
  if (problemsIn(scene).length > 0) return { text: "△ DEGRADED", tone: "warning" };
  return { text: "HEALTHY", tone: "good" };
}
