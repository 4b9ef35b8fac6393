import { hasQuorum } from "@quorate/node/playback";
import { causalOrder } from "./causal-order.ts";
import type { Episode } from "./episode.ts";
import { nodesOf, stepsOf, type Wording } from "./episode-steps.ts";
import { listed } from "../output/listed.ts";
import { entriesText, messageStep, type Passage } from "./message-wording.ts";
import { isExchange, type TraceEvent, type Traces } from "./trace-event.ts";
import { Coverage } from "./trace-gaps.ts";
import { carries, lanesOf, type Write } from "./write-events.ts";

/** The way of one command from its proposal to its application. `atMs` is on the nodes' clocks. */
export function writeEpisode(traces: Traces, write: Write): Episode {
  const { order, shifts } = causalOrder(lanesOf(traces.records, write), traces.records);
  const coverage = new Coverage(traces, "write", order, shifts);
  const steps = stepsOf(order, coverage.bystanders(), (ordered) =>
    isExchange(ordered.event)
      ? messageStep(ordered, coverage, (passage) => clauseOf(passage, write))
      : localSteps(ordered.event, write),
  );
  const nodes = nodesOf(order);
  const isCommitted = order.some(({ event }) => event.after.commitIndex >= write.index);
  const outcome = isCommitted ? "" : ", not committed in these traces";
  const what = write.isFromClient ? "A write" : "A write or housekeeping";
  return {
    kind: "write",
    title: `${what}: entry ${write.index} of term ${write.term}${outcome}`,
    atMs: write.atMs,
    nodes,
    steps,
    gaps: coverage.gapsOf(nodes),
  };
}

function clauseOf({ from, to, message }: Passage, { index }: Write): string {
  if (message.type !== "AppendEntries") {
    return `${from} tells ${to} that it has stored entry ${index}`;
  }
  if (!carries(message, index)) {
    return `${from} tells ${to} with its next AppendEntries that entry ${index} is committed`;
  }
  const { prevLogIndex, lastIndex, leaderCommit } = message;
  const batch = entriesText(prevLogIndex + 1, lastIndex);
  const along = lastIndex - prevLogIndex > 1 ? `, in a batch of ${batch}` : "";
  const state = leaderCommit >= index ? ", which is already committed," : "";
  return `${from} sends entry ${index}${state} to ${to}${along}`;
}

function localSteps(event: TraceEvent, { index, leaderId, isFromClient }: Write): Wording[] {
  const { nodeId: id, fact } = event;
  if (fact.kind === "propose") {
    const sentence = `The leader ${id} accepts a command of ${fact.bytes} bytes, and appends it to its log as entry ${index}.`;
    const request = { from: null, to: id, label: "write", verdict: "request" } as const;
    return [{ sentence, message: isFromClient ? request : null }];
  }
  if (fact.kind === "persisted") {
    return [{ sentence: `${id} has entry ${index} on its disk.`, message: null }];
  }
  if (fact.kind !== "apply") return [];
  const applies = { sentence: `${id} applies entry ${index} to its own store.`, message: null };
  if (id !== leaderId) return [applies];
  const holders = fact.holders.filter(([, stored]) => stored >= index).map(([voter]) => voter);
  const because = hasQuorum(event.configuration, (voter) => holders.includes(voter))
    ? `, because a majority has stored it: ${listed(holders)}`
    : "";
  const commits = { sentence: `${id} commits entry ${index}${because}.`, message: null };
  if (!isFromClient) return [commits, applies];
  return [
    commits,
    {
      sentence: `${id} applies entry ${index} to its store, so it can reply to the client (a trace does not record the reply).`,
      message: { from: id, to: null, label: "reply", verdict: "granted" },
    },
  ];
}
