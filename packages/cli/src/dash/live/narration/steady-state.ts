import { allVoters, hasQuorum } from "@quorate/node/playback";
import type { Configuration } from "@quorate/wire";
import { formatList } from "../../../output/format-list.ts";
import type { Scene } from "../../diagram/scene.ts";
import type { LiveEvent } from "../activity.ts";
import { countVoters, reaches, type LiveContext } from "../live-context.ts";
import { changeText } from "./membership.ts";
import { confirmationText } from "./reads.ts";
import { orphanedWriteText, pendingText } from "./writes.ts";

/** Describes the cluster's state, for when there is no recent event to narrate. */
export function describeSteadyState(context: LiveContext, scene: Scene): string {
  const { nodes, configuration, leaders } = context;
  const up = nodes.filter(({ absence }) => absence === null).map(({ id }) => id);
  if (up.length === 0) return "No node replies.";
  const [latest, ...older] = scene.nodes
    .filter(({ role }) => role === "leader" || role === "deposedLeader")
    .toSorted((one, other) => (other.term ?? 0) - (one.term ?? 0));
  if (latest !== undefined && older.length > 0) {
    if (older[0]?.term === latest.term) {
      return `${latest.id} and ${older[0].id} both lead term ${latest.term}. Raft forbids this.`;
    }
    const others = formatList(older.map(({ id, term }) => `${id} still leads term ${term}`));
    return `${latest.id} leads term ${latest.term}, and ${others}. A majority has moved on to the later term, so no older leader can commit a new write.`;
  }
  if (leaders[0] !== undefined) return leaderText(leaders[0], context);
  if (latest !== undefined) return `${latest.id} is the leader.`;
  if (nodes.some(({ absence }) => absence === "unknown")) {
    return "None of the nodes that reply is the leader.";
  }
  if (configuration !== null && !hasQuorum(configuration, (id) => up.includes(id))) {
    return minorityText(configuration, up);
  }
  return (
    orphanedWriteText(context) ??
    "No leader sends heartbeats, so the election timers run down: the first node to reach zero will ask for votes."
  );
}

function minorityText(configuration: Configuration, up: readonly string[]): string {
  const { count, needed, inNew } = countVoters(configuration, up);
  const start =
    inNew === undefined
      ? `A majority is ${needed} nodes, and with ${count} running`
      : "Without running majorities of both C_old and C_new";
  return `${start}, nobody is elected and nothing is committed.`;
}

function leaderText(leader: LiveEvent, context: LiveContext): string {
  const { nodeId, configuration, after } = leader;
  const waiting =
    confirmationText(leader, context) ?? pendingText(leader, context) ?? changeText(leader);
  if (waiting !== null) return waiting;
  if (!hasQuorum(configuration, (id) => reaches(nodeId, id, context))) {
    return `${nodeId} still leads term ${after.term}, as it has heard of no later one. But ${nodeId} cannot reach a majority, so it can commit no new write.`;
  }
  const others = allVoters(configuration).filter((id) => id !== nodeId);
  if (others.length === 0) return `${nodeId} is the only voter, so it is a majority by itself.`;
  const cutOff = others.filter((id) =>
    context.links.some(({ from, to, state }) => from === nodeId && to === id && state === "cut"),
  );
  return cutOff.length === 0
    ? `${nodeId} is the leader: each heartbeat that a follower receives resets its election timer, which keeps it from starting an election.`
    : `${nodeId} is the leader, but its heartbeats cannot reach ${formatList(cutOff)}, where the election timers run down.`;
}
