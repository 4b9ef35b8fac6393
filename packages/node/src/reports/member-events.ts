import type { Configuration, NodeId } from "@quorate/wire";
import type { RaftView, LiveView } from "../raft/index.ts";
import type { EventDraft } from "./event-text.ts";

/**
 * The membership events that `nodeId` reports when its Raft state changes from `before` to `after`
 * (Raft §6).
 */
export function memberEvents(nodeId: NodeId, before: RaftView, after: RaftView): EventDraft[] {
  const events: EventDraft[] = [];
  const hasChanged = before.configurationIndex !== after.configurationIndex;
  if (hasChanged && !onlyAddsOrigin(before.configuration, after.configuration)) {
    events.push(membersChangedEvent(before, after), ...promotionEvents(before, after));
  }
  if (isRetired(after, nodeId) && !isRetired(before, nodeId)) {
    events.push(retiredEvent(after.configurationIndex));
  }
  return events;
}

/**
 * Whether the new configuration has the same members, and only adds the `origin` field. That field
 * identifies the bootstrap, restore or recovery that created the cluster. The leader records it in
 * a configuration entry, but that is not a membership change.
 */
function onlyAddsOrigin(before: Configuration, after: Configuration): boolean {
  const isOriginAdded = before.origin === undefined && after.origin !== undefined;
  return isOriginAdded && formatMembers(before) === formatMembers(after);
}

/**
 * The event that reports this node's removal from the cluster. The removal happened at or before
 * log entry `index`.
 */
export function retiredEvent(index: number): EventDraft {
  return {
    kind: "retired",
    severity: "warning",
    text: "was permanently removed from the cluster; stop it and delete its data",
    details: { index },
  };
}

/**
 * The warning that a member is not reachable at its configured address, `expected`.
 * @param address Where the member was found instead. Null if the member connects to this node, but
 * cannot be reached at any address.
 */
export function addressMismatchEvent(
  peer: NodeId,
  address: string | null,
  expected: string,
): EventDraft {
  const text =
    address === null
      ? `receives connections from ${peer}, but cannot reach it at ${expected}; ` +
        `start ${peer} with --advertise HOST:PORT, using an address that its peers can reach`
      : `found ${peer} at ${address} instead of its configured address ${expected}; to correct it, run: ` +
        `quorate member update ${peer} ${address}`;
  const details = { peer, address, expected };
  return { kind: "peerConnected", severity: "warning", text, details };
}

function membersChangedEvent(before: RaftView, after: RaftView): EventDraft {
  const { configuration, configurationIndex: index } = after;
  const isReverted = index < before.configurationIndex;
  const addressChanges = configuration.addresses.flatMap(({ id, address }) => {
    const old = before.configuration.addresses.find((member) => member.id === id);
    return old === undefined || old.address === address ? [] : [`; ${id} is now at ${address}`];
  });
  const verb = isReverted ? "reverted to" : "adopted";
  return {
    kind: "membersChanged",
    severity: isReverted ? "warning" : "info",
    text: `${verb} the configuration in entry ${index}: ${formatMembers(configuration)}${addressChanges.join("")}`,
    details: {
      index,
      leaderId: after.leaderId,
      previousIndex: before.configurationIndex,
      voters: configuration.voters.join(" "),
      votersOutgoing: configuration.votersOutgoing.join(" "),
      learners: configuration.learners.join(" "),
      staging: configuration.staging.join(" "),
    },
  };
}

/**
 * Formats a configuration's members, such as `n1 n2 n3`. A joint configuration with a learner gives
 * `n1 n2 n3 to n1 n2 n4, learner n5`.
 */
export function formatMembers({ voters, votersOutgoing, learners }: Configuration): string {
  const outgoingText = votersOutgoing.length === 0 ? "" : `${votersOutgoing.join(" ")} to `;
  const learnersText =
    learners.length === 0
      ? ""
      : `, ${learners.length === 1 ? "learner" : "learners"} ${learners.join(" ")}`;
  return `${outgoingText}${voters.join(" ")}${learnersText}`;
}

function promotionEvents(before: RaftView, after: RaftView): EventDraft[] {
  return after.configuration.voters
    .filter((id) => before.configuration.learners.includes(id))
    .map((id) => ({
      kind: "promoted",
      severity: "good",
      text: `now counts ${id} as a voter`,
      details: { id, index: after.configurationIndex },
    }));
}

/** Whether a committed configuration has removed `nodeId`. Removal is permanent. */
export function isRetired(view: LiveView, nodeId: NodeId): boolean {
  const { configuration, configurationIndex, commitIndex } = view;
  return configurationIndex <= commitIndex && configuration.retired.includes(nodeId);
}
