import { describeStateSize } from "@quorate/wire";

import type { Painter } from "../../output/colors.ts";
import type { Hints } from "../../shell/hints.ts";
import { leaderStatus } from "../health/node-health.ts";
import type { ClusterReport } from "../health/report-types.ts";

// A type, so that it is a JSON value.
export type StateMachineReport = {
  readonly log: "calls" | "moving" | "effects";
  /** Empty unless `log` is `moving`. */
  readonly waitsFor: readonly string[];
};

/** Null unless a member that replied has a typed state machine. */
export function reportStateMachine({ nodes, leader }: ClusterReport): StateMachineReport | null {
  // Without a leader the membership is unknown, so every node counts.
  const members = nodes
    .filter(({ memberRole }) => leader === null || memberRole !== null)
    .map(({ id, answer }) => ({ id, status: answer.kind === "answered" ? answer.status : null }));
  const logs = new Set(members.map(({ status }) => status?.stateMachineLog));
  // One member is proof: it has applied the state, which is therefore committed.
  if (logs.has("effects")) return { log: "effects", waitsFor: [] };
  if (!logs.has("moving")) return logs.has("calls") ? { log: "calls", waitsFor: [] } : null;
  const waitsFor = members.flatMap(({ id, status }) => {
    if (status === null) return `${id} to be up`;
    return status.stateMachineLog === "moving" ? [] : `${id} to restart with defineStateMachine`;
  });
  if (waitsFor.length === 0) {
    waitsFor.push(
      "a leader that reaches every member to log the state; if that lasts, see the leader's log",
    );
  }
  return { log: "moving", waitsFor };
}

export function stateMachineLines(report: ClusterReport, paint: Painter, hints: Hints): string[] {
  const machine = reportStateMachine(report);
  if (machine === null) return [];
  const lines = {
    effects: "The state machine logs effects, so its handlers may be edited.",
    calls:
      "The state machine logs calls, so do not edit its handlers. To log effects, replace defineApplication with defineStateMachine.",
    moving: `${paint("warning", "!")} The state machine takes no commands yet, and its handlers must not be edited. It waits for ${hints.rewrite(machine.waitsFor.join(", and for "))}`,
  };
  const leader = leaderStatus(report);
  const size = leader === null ? null : describeStateSize(leader);
  return [lines[machine.log], ...(size === null ? [] : [`Its state takes ${size}.`])];
}
