import { allVoters, hasQuorum } from "@quorate/node/playback";
import type { Configuration } from "@quorate/wire";
import { formatList } from "../../../output/format-list.ts";
import type { Scene } from "../../diagram/scene.ts";
import type { LiveEvent } from "../activity.ts";
import { countVoters, mayReach, nodeIdsOf, type LiveContext } from "../live-context.ts";
import { missesHeartbeat } from "../messages.ts";
import { uncommittedChangeText } from "./membership.ts";
import { confirmationText } from "./reads.ts";
import { orphanedWriteText, pendingWriteText } from "./writes.ts";

/**
 * Returns the dashboard's caption for when nothing has happened recently: a description of the
 * cluster's current state. `scene` is what the dashboard's diagram shows.
 */
export function describeSteadyState(context: LiveContext, scene: Scene): string {
  const { nodes, configuration, leaders } = context;
  const runningIds = nodes
    .filter(({ unavailableReason }) => unavailableReason === null)
    .map(({ id }) => id);
  if (runningIds.length === 0) return "No node replies.";
  const [latestLeader, ...olderLeaders] = scene.nodes
    .filter(({ role }) => role === "leader" || role === "deposedLeader")
    .toSorted((one, other) => (other.term ?? 0) - (one.term ?? 0));
  if (latestLeader !== undefined && olderLeaders.length > 0) {
    if (olderLeaders[0]?.term === latestLeader.term) {
      return `${latestLeader.id} and ${olderLeaders[0].id} both lead term ${latestLeader.term}. Raft forbids this.`;
    }
    const olderLeadersText = formatList(
      olderLeaders.map(({ id, term }) => `${id} still leads term ${term}`),
    );
    return `${latestLeader.id} leads term ${latestLeader.term}, and ${olderLeadersText}. A majority has moved on to the later term, so no older leader can commit a new write.`;
  }
  if (leaders[0] !== undefined) return describeLeader(leaders[0], context);
  if (latestLeader !== undefined) return `${latestLeader.id} is the leader.`;
  if (nodes.some(({ unavailableReason }) => unavailableReason === "unknown")) {
    return "None of the nodes that reply is the leader.";
  }
  if (configuration !== null && !hasQuorum(configuration, (id) => runningIds.includes(id))) {
    return describeMissingQuorum(configuration, runningIds);
  }
  return (
    orphanedWriteText(context) ??
    "No leader sends heartbeats, so the election timers run down: the first node to reach zero will ask for votes."
  );
}

function describeMissingQuorum(
  configuration: Configuration,
  runningIds: readonly string[],
): string {
  const { count, needed, inNewConfig } = countVoters(configuration, runningIds);
  const openingClause =
    inNewConfig === undefined
      ? `A majority is ${needed} nodes, and with ${count} running`
      : "Without running majorities of both C_old and C_new";
  return `${openingClause}, nobody is elected and nothing is committed.`;
}

/**
 * Says what the leader is waiting for: confirmation of its leadership for a read, or the commit of
 * a write or a membership change. Otherwise says whether it can reach the other voters. `leader` is
 * a trace event of the leader, and `leader.after` is the leader's state after that event.
 */
function describeLeader(leader: LiveEvent, context: LiveContext): string {
  const { nodeId, configuration, after } = leader;
  const waitingText =
    confirmationText(leader, context) ??
    pendingWriteText(leader, context) ??
    uncommittedChangeText(leader);
  if (waitingText !== null) return waitingText;
  if (!hasQuorum(configuration, (id) => mayReach(nodeId, id, context))) {
    return `${nodeId} still leads term ${after.term}, as it has heard of no later one. But ${nodeId} cannot reach a majority, so it can commit no new write.`;
  }
  const otherVoters = allVoters(configuration).filter((id) => id !== nodeId);
  if (otherVoters.length === 0) {
    return `${nodeId} is the only voter, so it is a majority by itself.`;
  }
  return describeHeartbeats(nodeId, otherVoters, context);
}

function describeHeartbeats(
  leader: string,
  voters: readonly string[],
  context: LiveContext,
): string {
  const { nodes, links, runningNodes } = context;
  const cutOff = voters.filter(
    (id) =>
      nodes.some((node) => node.id === id && node.unavailableReason === null) &&
      links.some(({ from, to, state }) => from === leader && to === id && state === "cut"),
  );
  if (cutOff.length > 0) {
    return `${leader} is the leader, but its heartbeats cannot reach ${withTimers(cutOff)}.`;
  }
  const unreached = nodeIdsOf(runningNodes).filter(
    (id) => voters.includes(id) && missesHeartbeat(id, leader, context),
  );
  return unreached.length === 0
    ? `${leader} is the leader: each heartbeat that a follower receives resets its election timer, which keeps it from starting an election.`
    : `${leader} is the leader, but its latest heartbeat has not reached ${withTimers(unreached)}.`;
}

function withTimers(ids: readonly string[]): string {
  return `${formatList(ids)}, whose election ${ids.length === 1 ? "timer runs" : "timers run"} down`;
}
