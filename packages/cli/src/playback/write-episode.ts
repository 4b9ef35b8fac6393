import { hasQuorum } from "@quorate/node/playback";
import { causalOrder, type Ordered } from "./causal-order.ts";
import type { Episode } from "./episode.ts";
import { type Alike, alikeBy, nodesOf, stepsOf, type Wording } from "./episode-steps.ts";
import { foldSteps, withoutDeadEnds } from "./folded-steps.ts";
import { listed } from "../output/listed.ts";
import { entriesText, messageStep, type Passage, passageOf } from "./message-wording.ts";
import { isExchange, type TraceEvent, type Traces } from "./trace-event.ts";
import { Coverage } from "./trace-gaps.ts";
import { carries, lanesOf, type Write } from "./write-events.ts";

/** The way of one command from its proposal to its application. `atMs` is on the nodes' clocks. */
export function writeEpisode(traces: Traces, write: Write): Episode {
  const { order, shifts } = causalOrder(lanesOf(traces.records, write), traces.records);
  const coverage = new Coverage(traces, "write", order, shifts);
  const told = stepsOf(order, coverage.bystanders(), (ordered) =>
    isExchange(ordered.event)
      ? messageStep(ordered, coverage, (passage) => clauseOf(passage, write)).map((wording) => ({
          ...wording,
          alike: alikeMessage(ordered, write),
        }))
      : localSteps(ordered.event, write),
  );
  const steps = told.map(({ step }) => step);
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
    foldedSteps: foldSteps(order, withoutDeadEnds(told, coverage), steps[0]?.statesBefore),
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

/** A message that is not known to have arrived stays a step of its own. */
function alikeMessage(ordered: Ordered, write: Write): Alike | undefined {
  const passage = passageOf(ordered);
  if (passage === null || passage.receipt === null) return undefined;
  const { from, to, message } = passage;
  return message.type === "AppendEntries"
    ? alikeBy(to, (names) => clauseOf({ ...passage, to: names }, write))
    : alikeBy(from, (names) => `${names} tell ${to} that they have stored entry ${write.index}`);
}

function localSteps(event: TraceEvent, { index, leaderId, isFromClient }: Write): Wording[] {
  const { nodeId: id, fact } = event;
  if (fact.kind === "propose") {
    const sentence = `The leader ${id} accepts a command of ${fact.bytes} bytes, and appends it to its log as entry ${index}.`;
    const request = { from: null, to: id, label: "write", verdict: "request" } as const;
    return [{ sentence, message: isFromClient ? request : null }];
  }
  if (fact.kind === "persisted") {
    const alike = alikeBy(id, (names) => `${names} have entry ${index} on their disks`);
    return [{ sentence: `${id} has entry ${index} on its disk.`, message: null, alike }];
  }
  if (fact.kind !== "apply") return [];
  const applies = { sentence: `${id} applies entry ${index} to its own store.`, message: null };
  if (id !== leaderId) {
    const alike = alikeBy(id, (names) => `${names} apply entry ${index} to their own stores`);
    return [{ ...applies, alike }];
  }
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
