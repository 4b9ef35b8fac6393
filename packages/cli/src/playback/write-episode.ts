import { hasQuorum } from "@quorate/node/playback";
import { causalOrder, type OrderedEvent } from "./causal-order.ts";
import type { Episode } from "./episode.ts";
import {
  type FoldRule,
  foldByClause,
  involvedNodes,
  buildSteps,
  type StepContent,
} from "./episode-steps.ts";
import { foldSteps, dropUnansweredSends } from "./folded-steps.ts";
import { formatList } from "../output/format-list.ts";
import { entriesText, messageStep, type Delivery, toDelivery } from "./message-wording.ts";
import { isMessageEvent, type TraceEvent, type Traces } from "./trace-event.ts";
import { TraceCoverage } from "./trace-gaps.ts";
import { carriesEntry, eventsForWrite, type Write } from "./write-events.ts";

/**
 * Builds the playback steps that show one write, from its proposal until it is applied. Such a list
 * of steps is called an episode. `foldedSteps` is a shorter version of the list, in which similar
 * steps are merged ("folded") into one. The result's `atMs` is a time from the nodes' traces, not
 * from this process's clock. A trace has only a command's size, so the caller passes `commandText`
 * if it knows it.
 */
export function buildWriteEpisode(traces: Traces, write: Write, commandText?: string): Episode {
  const { order, shifts } = causalOrder(eventsForWrite(traces.records, write), traces.records);
  const coverage = new TraceCoverage(traces, "write", order, shifts);
  const eventSteps = buildSteps(order, coverage.uninvolvedStates(), (ordered) =>
    isMessageEvent(ordered.event)
      ? messageStep(ordered, coverage, (delivery) => describeMessage(delivery, write)).map(
          (content) => ({
            ...content,
            foldRule: messageFoldRule(ordered, write),
          }),
        )
      : stepsForLocalEvent(ordered.event, write, commandText),
  );
  const steps = eventSteps.map(({ step }) => step);
  const nodes = involvedNodes(order);
  const isCommitted = order.some(({ event }) => event.after.commitIndex >= write.index);
  const outcome = isCommitted ? "" : ", not committed in these traces";
  const titleSubject = write.isFromClient ? "A write" : "A write or housekeeping";
  return {
    kind: "write",
    title: `${titleSubject}: entry ${write.index} of term ${write.term}${outcome}`,
    atMs: write.atMs,
    nodes,
    steps,
    foldedSteps: foldSteps(
      order,
      dropUnansweredSends(eventSteps, coverage),
      steps[0]?.statesBefore,
    ),
    gaps: coverage.findGaps(nodes),
  };
}

function describeMessage({ from, to, message }: Delivery, { index }: Write): string {
  if (message.type !== "AppendEntries") {
    return `${from} tells ${to} that it has stored entry ${index}`;
  }
  if (!carriesEntry(message, index)) {
    return `${from} tells ${to} with its next AppendEntries that entry ${index} is committed`;
  }
  const { prevLogIndex, lastIndex, leaderCommit } = message;
  const batch = entriesText(prevLogIndex + 1, lastIndex);
  const batchClause = lastIndex - prevLogIndex > 1 ? `, in a batch of ${batch}` : "";
  const committedClause = leaderCommit >= index ? ", which is already committed," : "";
  return `${from} sends entry ${index}${committedClause} to ${to}${batchClause}`;
}

/**
 * The rule for merging this message's step with similar steps. For example, two sends become "n1
 * sends entry 5 to n2 and n3". A message that is not known to have arrived is never merged.
 */
function messageFoldRule(ordered: OrderedEvent, write: Write): FoldRule | undefined {
  const delivery = toDelivery(ordered);
  if (delivery === null || delivery.receiveEvent === null) return undefined;
  const { from, to, message } = delivery;
  return message.type === "AppendEntries"
    ? foldByClause(to, (names) => describeMessage({ ...delivery, to: names }, write))
    : foldByClause(
        from,
        (names) => `${names} tell ${to} that they have stored entry ${write.index}`,
      );
}

function stepsForLocalEvent(
  event: TraceEvent,
  { index, leaderId, isFromClient }: Write,
  commandText: string | undefined,
): StepContent[] {
  const { nodeId: id, fact } = event;
  if (fact.kind === "propose") {
    const command =
      commandText === undefined ? `a command of ${fact.bytes} bytes` : `"${commandText}"`;
    const sentence = `The leader ${id} accepts ${command}, and appends it to its log as entry ${index}.`;
    const request = { from: null, to: id, label: "write", verdict: "request" } as const;
    return [{ sentence, message: isFromClient ? request : null }];
  }
  if (fact.kind === "persisted") {
    const foldRule = foldByClause(id, (names) => `${names} have entry ${index} on their disks`);
    return [{ sentence: `${id} has entry ${index} on its disk.`, message: null, foldRule }];
  }
  if (fact.kind !== "apply") return [];
  const applyStep = { sentence: `${id} applies entry ${index} to its own store.`, message: null };
  if (id !== leaderId) {
    const foldRule = foldByClause(
      id,
      (names) => `${names} apply entry ${index} to their own stores`,
    );
    return [{ ...applyStep, foldRule }];
  }
  const votersWithEntry = fact.storedIndexByVoter
    .filter(([, stored]) => stored >= index)
    .map(([voter]) => voter);
  const majorityClause = hasQuorum(event.configuration, (voter) => votersWithEntry.includes(voter))
    ? `, because a majority has stored it: ${formatList(votersWithEntry)}`
    : "";
  const commitStep = { sentence: `${id} commits entry ${index}${majorityClause}.`, message: null };
  if (!isFromClient) return [commitStep, applyStep];
  return [
    commitStep,
    {
      sentence: `${id} applies entry ${index} to its store, so it can reply to the client (a trace does not record the reply).`,
      message: { from: id, to: null, label: "reply", verdict: "granted" },
    },
  ];
}
