import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { NodeEvent } from "@quorate/wire";
import { SeededRandom } from "@quorate/wire/random";
import { PlainLog } from "../../src/dash/plain.ts";
import { SimulatedElections, type TracedEvent } from "../dash/simulated-elections.ts";
import { eventOf, NOON, SyntheticCluster } from "../dash/synthetic.ts";

const THREE = ["n1", "n2", "n3"];
const SEEDS = process.env["QUORATE_LONG_TESTS"] === "1" ? 1000 : 30;
const STEPS = 1500;
const SKEW_MAX_MS = 60_000;

interface Report {
  readonly atMs: number;
  readonly node: string;
  readonly events: readonly NodeEvent[];
  readonly arePast: boolean;
}

/** One node's stream, to a dashboard that connects at `openedMs`. Its clock is off, and jumps. */
function streamOf(own: TracedEvent[], openedMs: number, random: SeededRandom): Report[] {
  let skewMs = random.between(-SKEW_MAX_MS, SKEW_MAX_MS);
  const skewed = ({ event }: TracedEvent): NodeEvent => {
    if (random.chance(0.05)) skewMs = random.between(-SKEW_MAX_MS, SKEW_MAX_MS);
    return { ...event, wallMs: NOON + event.wallMs + skewMs };
  };
  const node = own[0]?.node ?? "";
  const delayMaxMs = random.pick([1, 20, 900]);
  let atMs = openedMs + random.below(delayMaxMs);
  const past = own.filter((one) => one.atMs < openedMs).map(skewed);
  return [
    { atMs, node, events: past, arePast: true },
    ...own.slice(past.length).map((one) => {
      atMs = Math.max(atMs, one.atMs + random.below(delayMaxMs));
      return { atMs, node, events: [skewed(one)], arePast: false };
    }),
  ];
}

/** The first event in `texts` that stands before one of its causes. */
function firstViolation(events: readonly TracedEvent[], texts: readonly string[]): string | null {
  const positions = new Map(texts.map((text, at) => [Number(/#(\d+)$/u.exec(text)?.[1]), at]));
  const positionOf = (one: TracedEvent): number => positions.get(events.indexOf(one)) ?? -1;
  for (const effect of events.filter((one) => positionOf(one) >= 0)) {
    const cause = effect.causes.find((one) => positionOf(one) > positionOf(effect));
    if (cause !== undefined) {
      return `"${effect.node} ${effect.event.text}" precedes "${cause.node} ${cause.event.text}"`;
    }
  }
  return null;
}

function followElections(seed: number) {
  const random = new SeededRandom(String(seed));
  const ids = random.pick([THREE, [...THREE, "n4", "n5"]]);
  const simulation = new SimulatedElections(ids, random);
  simulation.run(STEPS);
  const { events } = simulation;
  const openedMs = random.pick([0, STEPS / 2, STEPS + 1]);
  const reports = [...Map.groupBy(events, ({ node }) => node).values()]
    .flatMap((own) => streamOf(own, openedMs, random))
    .toSorted((a, b) => a.atMs - b.atMs);
  const cluster = new SyntheticCluster(ids, NOON + openedMs);
  const printed: string[] = [];
  const plain = new PlainLog({
    ascii: false,
    rewriteHint: String,
    write: (line) => printed.push(line),
  });
  cluster.report();
  for (const report of reports) {
    cluster.atMs = NOON + report.atMs;
    cluster.events(report.node, report.events, report.arePast);
    plain.update({ cluster: cluster.state, atMs: cluster.atMs });
  }
  plain.update({ cluster: cluster.state, atMs: cluster.atMs }, true);
  const arrived = reports.flatMap((report) => report.events.map(({ text }) => text));
  return { events, arrived, feed: cluster.state.feed, printed };
}

describe("the dashboard shows events in causal order", () => {
  it("dashboard: no election event is listed before its cause, despite skewed clocks and delayed reports", () => {
    const kinds = new Set<string>();
    let disordered = 0;
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      const { events, arrived, feed, printed } = followElections(seed);
      const shown = feed.map(({ text }) => text);
      assert.equal(firstViolation(events, shown), null, `the feed, seed ${seed}`);
      assert.equal(firstViolation(events, printed), null, `--plain, seed ${seed}`);
      assert.deepEqual(shown.toSorted(), arrived.toSorted());
      assert.equal(printed.filter((line) => line.includes("#")).length, events.length);
      const times = feed.map(({ atMs }) => atMs);
      assert.deepEqual(
        times,
        times.toSorted((a, b) => a - b),
      );
      if (firstViolation(events, arrived) !== null) disordered += 1;
      for (const { event } of events) kinds.add(event.kind);
    }
    assert.ok(disordered > SEEDS / 2, `only ${disordered} runs arrived out of order`);
    for (const kind of ["voteRefused", "steppedDown", "transferStarted", "leaderChanged"]) {
      assert.ok(kinds.has(kind), `no run had ${kind}`);
    }
  });

  it("dashboard: when a crash is reported late, it is still listed before the disconnect events that it caused", () => {
    const cluster = SyntheticCluster.healthy(THREE);
    cluster.events("n1", [eventOf(1, "lost n3", { kind: "peerRefused", details: { peer: "n3" } })]);
    cluster.refuse("n3");
    assert.deepEqual(cluster.feed(), ["n3 is down (connection refused)", "n1 lost n3"]);
  });

  it("dashboard: lists a partition's end before the reconnections that it causes", () => {
    const cluster = new SyntheticCluster(THREE);
    const cut = (peer: string) => ({ peer, direction: "to", dropRate: 1, delayMs: 0 }) as const;
    cluster.report();
    cluster.report(["n1"], { faults: [cut("n2"), cut("n3")] });
    cluster.report(["n2", "n3"], { faults: [cut("n1")] });
    cluster.pass(2_000);
    cluster.report(["n1", "n2"]);
    cluster.events("n2", [
      eventOf(1, "found n1", { kind: "peerConnected", details: { peer: "n1" } }),
    ]);
    cluster.report(["n3"]);
    assert.deepEqual(cluster.feed().slice(-2), ["cluster is no longer partitioned", "n2 found n1"]);
  });

  it("dashboard: when a node goes down five seconds after a peer lost contact with it, the two events are listed in that order", () => {
    const cluster = SyntheticCluster.healthy(THREE);
    cluster.events("n1", [eventOf(1, "lost n3", { kind: "peerRefused", details: { peer: "n3" } })]);
    cluster.pass(5_000);
    cluster.refuse("n3");
    assert.deepEqual(cluster.feed(), ["n1 lost n3", "n3 is down (connection refused)"]);
  });

  it("dashboard: when a candidate has asked for pre-votes twice, a new rejection is listed after the second request", () => {
    const cluster = new SyntheticCluster(THREE);
    const request = { kind: "roleChanged", details: { to: "preCandidate", term: 8 } } as const;
    const details = { candidateId: "n3", term: 8, preVote: true };
    cluster.report();
    cluster.events("n3", [eventOf(1, "asked", request)]);
    cluster.pass(5_000);
    cluster.events("n1", [eventOf(1, "refused", { kind: "voteRefused", details })]);
    cluster.events("n3", [eventOf(2, "asked again", request)]);
    assert.deepEqual(cluster.feed(), ["n3 asked", "n3 asked again", "n1 refused"]);
  });

  it("dashboard: commits before and after an election are listed on separate lines instead of being merged", () => {
    const cluster = new SyntheticCluster(THREE);
    const commit = (sequence: number, lastIndex: number): NodeEvent =>
      eventOf(sequence, "", { kind: "committed", details: { firstIndex: lastIndex, lastIndex } });
    cluster.report();
    cluster.events("n1", [commit(1, 5), eventOf(2, "won", { kind: "electionWon" }), commit(3, 6)]);
    assert.deepEqual(cluster.feed(), [
      "cluster committed entry 5",
      "n1 won",
      "cluster committed entry 6",
    ]);
  });

  it("two disconnect events are not merged if a reconnect lies between them", () => {
    const cluster = new SyntheticCluster(THREE);
    const lost = { kind: "peerDisconnected" } as const;
    const found = eventOf(2, "found n2", { kind: "peerConnected" });
    cluster.report();
    cluster.events("n1", [eventOf(1, "lost n2", lost), found, eventOf(3, "lost n2", lost)]);
    assert.deepEqual(cluster.feed(), ["n1 lost n2", "n1 found n2", "n1 lost n2"]);
  });

  it("dash --plain: waits briefly for an event's cause to arrive before printing the event", () => {
    const cluster = new SyntheticCluster(THREE);
    const printed: string[] = [];
    const plain = new PlainLog({
      ascii: false,
      rewriteHint: String,
      write: (line) => printed.push(line),
    });
    const after = (ms: number): string[] => {
      cluster.pass(ms);
      plain.update({ cluster: cluster.state, atMs: cluster.atMs });
      return printed.splice(0);
    };
    cluster.report();
    cluster.events("n1", [
      eventOf(1, "voted", { kind: "voteGranted", details: { candidateId: "n2", term: 7 } }),
    ]);
    assert.deepEqual(after(2_000), []);
    assert.match(after(3_000).join("\n"), /n1 voted\n.* = cluster /u);
  });
});
