import type { NodeId } from "@quorate/wire";
import { isExchange, isTurn } from "../../playback/trace-event.ts";
import type { Tally } from "../diagram/scene.ts";
import type { LiveEvent } from "./activity.ts";
import { between, committedBy, named } from "./entries.ts";
import { confirmers, countIn, knownCopies, type Situation } from "./situation.ts";

/** What a node is counting. It includes only the replies that the node has received. */
export function tallyOf(state: LiveEvent, situation: Situation): Tally | null {
  const { nodeId, after, detail, configuration } = state;
  if (after.votes !== null) return { of: "votes", ...countIn(configuration, after.votes.from) };
  if (after.role !== "leader" || detail === undefined) return null;
  const confirmedBy = confirmers(detail, situation);
  if (confirmedBy !== null) return confirmations(state, confirmedBy);
  const own = situation.recent.filter(
    (one) => one.nodeId === nodeId && one.after.term === after.term,
  );
  const pending = between(state, after.commitIndex);
  const awaited = named(pending, situation).at(-1);
  const win = own.find((event) => isTurn(event, "won"));
  if (
    awaited !== undefined &&
    (awaited.term === after.term || situation.lacksCommitRule === true)
  ) {
    return copies(state, awaited.index);
  }
  // The copies of an older term's entry decide nothing (Raft §5.4.2).
  const first = pending.find(({ term }) => term === after.term);
  const hasJustWon = win !== undefined && situation.nowMs - win.atMs < situation.flightMs;
  if (awaited !== undefined && first !== undefined && !hasJustWon) {
    return copies(state, first.index);
  }
  return lastMajority(state, own, situation);
}

/** The replies arrive almost together, so a count that has reached its majority stays for a while. */
function lastMajority(
  state: LiveEvent,
  own: readonly LiveEvent[],
  situation: Situation,
): Tally | null {
  for (const event of own.toReversed()) {
    const { fact, detail, detailBefore, after, configuration } = event;
    if (isTurn(event, "won")) {
      return { of: "votes", ...countIn(configuration, votersOf(event, own)) };
    }
    const committed = committedBy(event);
    if (named(committed, situation).length > 0) return copies(state, after.commitIndex);
    const earlier = confirmers(detailBefore, situation);
    if (fact.kind === "receive" && earlier !== null && detail?.round === null) {
      return confirmations(event, [...earlier, fact.peer]);
    }
  }
  return null;
}

function votersOf({ before }: LiveEvent, own: readonly LiveEvent[]): NodeId[] {
  const late = own
    .filter(isExchange)
    .filter(
      ({ fact: { kind, message } }) =>
        kind === "receive" &&
        message.type === "RequestVoteReply" &&
        message.voteGranted &&
        message.term === before.term,
    );
  return [...(before.votes?.from ?? []), ...late.map(({ fact }) => fact.peer)];
}

function copies(state: LiveEvent, index: number): Tally {
  return { of: "copies", index, ...countIn(state.configuration, knownCopies(state, index)) };
}

function confirmations({ nodeId, configuration }: LiveEvent, from: readonly NodeId[]): Tally {
  return { of: "confirmations", ...countIn(configuration, [nodeId, ...from]) };
}
