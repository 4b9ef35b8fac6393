import assert from "node:assert/strict";
import { test } from "node:test";
import { configurationOf } from "@quorate/wire";
import { causalOrder } from "../../src/playback/causal-order.ts";
import type { NodeSnapshot } from "../../src/playback/episode.ts";
import type { NodeRecord } from "../../src/playback/trace-event.ts";
import { TraceCoverage } from "../../src/playback/trace-gaps.ts";

const NODES = ["n1", "n2"];
const FOLLOWER: NodeSnapshot = {
  role: "follower",
  term: 1,
  votedFor: null,
  votes: null,
  lastIndex: 0,
  commitIndex: 0,
  membership: "voter",
};

/** A trace with one event. The times are the reader's, and the node's clock is `rawSkewMs` ahead. */
function trace(
  nodeId: string,
  { eventMs, endMs, aheadMs }: Record<"eventMs" | "endMs" | "aheadMs", number>,
): NodeRecord {
  const event = {
    nodeId,
    atMs: eventMs + aheadMs,
    term: 1,
    fact: { kind: "turn", transitionKind: "lostLeader", sentence: "" },
    before: FOLLOWER,
    after: FOLLOWER,
    configuration: configurationOf({ voters: NODES }),
  } as const;
  const span = {
    fromTerm: 1,
    toTerm: 1,
    isSlowCluster: false,
    fromMs: aheadMs,
    toMs: endMs + aheadMs,
  };
  return {
    nodeId,
    electionEvents: [event],
    writeEvents: [],
    detailedEvents: [],
    spans: [span],
    skewMs: 0,
    rawSkewMs: aheadMs,
  };
}

/** The election lasts until 1,100 ms. No message reveals that n2's clock is ahead. */
function gapsIfFirstTraceEndsAt(endMs: number): string[] {
  const records = [
    trace("n1", { eventMs: 1000, endMs, aheadMs: 0 }),
    trace("n2", { eventMs: 1100, endMs: 1150, aheadMs: 150 }),
  ];
  const lanes = new Map(records.map(({ nodeId, electionEvents }) => [nodeId, electionEvents]));
  const { order, shifts } = causalOrder(lanes, records);
  const coverage = new TraceCoverage({ records, problems: new Map() }, "election", order, shifts);
  return coverage.findGaps(NODES).map(({ text }) => text);
}

test("trace gaps: clock skew between nodes does not make a complete trace look incomplete", () => {
  assert.deepEqual(gapsIfFirstTraceEndsAt(1150), []);
});

test("trace gaps: a trace that ends during the election is reported as partial", () => {
  assert.deepEqual(gapsIfFirstTraceEndsAt(1050), [
    "n1's trace covers only a part of this election.",
  ]);
});
