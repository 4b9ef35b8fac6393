import type { Configuration, NodeId } from "@quorate/wire";
import type { RaftView } from "../raft/index.ts";
import type { EventDraft } from "./event-text.ts";
import { isRetired } from "./node-status.ts";

/** What became of the members between two steps, as `nodeId` sees it (Raft §6). */
export function memberEvents(nodeId: NodeId, before: RaftView, after: RaftView): EventDraft[] {
  const events: EventDraft[] = [];
  const hasChanged = before.configurationIndex !== after.configurationIndex;
  if (hasChanged && !isOriginAlone(before.configuration, after.configuration)) {
    events.push(membersChanged(before, after), ...promotions(before, after));
  }
  if (isRetired(after, nodeId) && !isRetired(before, nodeId)) {
    events.push(retiredEvent(after.configurationIndex));
  }
  return events;
}

/** An entry that brings the origin of the history changes no member. */
function isOriginAlone(before: Configuration, after: Configuration): boolean {
  const getsOrigin = before.origin === undefined && after.origin !== undefined;
  return getsOrigin && memberText(before) === memberText(after);
}

/** This node is a member no more, since the configuration of entry `index`, or later. */
export function retiredEvent(index: number): EventDraft {
  return {
    kind: "retired",
    severity: "warning",
    text: "was removed from the cluster for good: stop it, and delete its data",
    details: { index },
  };
}

/**
 * A member was met at `address`, and does not answer at `expected`, its address in the configuration.
 * Null: it calls, and answers nowhere.
 */
export function elsewhereEvent(peer: NodeId, address: string | null, expected: string): EventDraft {
  const text =
    address === null
      ? `is called by ${peer}, which does not answer at ${expected}: ` +
        `start ${peer} with --advertise HOST:PORT, where others reach it`
      : `met ${peer} at ${address}, and not at ${expected}, where the members expect it: ` +
        `quorate member update ${peer} ${address}`;
  const details = { peer, address, expected };
  return { kind: "peerConnected", severity: "warning", text, details };
}

function membersChanged(before: RaftView, after: RaftView): EventDraft {
  const { configuration, configurationIndex: index } = after;
  const isUndone = index < before.configurationIndex;
  const moves = configuration.addresses.flatMap(({ id, address }) => {
    const old = before.configuration.addresses.find((member) => member.id === id);
    return old === undefined || old.address === address ? [] : [`; ${id} is now at ${address}`];
  });
  const what = isUndone ? "went back to" : "took over";
  return {
    kind: "membersChanged",
    severity: isUndone ? "warning" : "info",
    text: `${what} the members of entry ${index}: ${memberText(configuration)}${moves.join("")}`,
    details: {
      index,
      previousIndex: before.configurationIndex,
      voters: configuration.voters.join(" "),
      votersOutgoing: configuration.votersOutgoing.join(" "),
      learners: configuration.learners.join(" "),
      staging: configuration.staging.join(" "),
    },
  };
}

/** `n1 n2 n3 to n1 n2 n4, n5 without a vote`. */
export function memberText({ voters, votersOutgoing, learners }: Configuration): string {
  const from = votersOutgoing.length === 0 ? "" : `${votersOutgoing.join(" ")} to `;
  const learning = learners.length === 0 ? "" : `, ${learners.join(" ")} without a vote`;
  return `${from}${voters.join(" ")}${learning}`;
}

function promotions(before: RaftView, after: RaftView): EventDraft[] {
  return after.configuration.voters
    .filter((id) => before.configuration.learners.includes(id))
    .map((id) => ({
      kind: "promoted",
      severity: "good",
      text: `counts ${id} among the voters: it has caught up`,
      details: { id, index: after.configurationIndex },
    }));
}
