import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { NodeEvent } from "@quorate/wire";
import * as fc from "fast-check";
import type { FeedLine } from "../../src/dash-state/event-feed.ts";
import { hasAnyStatus } from "../../src/dash-state/evaluate-health.ts";
import type { ClusterState } from "../../src/dash-state/cluster-state.ts";
import { emptyCluster, type LinkReport, reduce } from "../../src/dash-state/store.ts";
import { addressOf, eventOf, NOON, statusOf, SyntheticCluster } from "../dash/synthetic.ts";

const THREE = ["n1", "n2", "n3"];

function linkState(cluster: SyntheticCluster, id: string): string | undefined {
  return cluster.state.links.get(addressOf(id))?.linkState;
}

describe("dashboard state: events from before the dashboard connected", () => {
  it("dashboard: past events are sorted by their nodes' timestamps and listed before live events", () => {
    const cluster = SyntheticCluster.healthy(THREE);
    cluster.refuse("n3");
    cluster.events(
      "n2",
      [
        eventOf(8, "won the election", { wallMs: NOON - 7_000 }),
        eventOf(9, "lost a vote", { wallMs: NOON - 2_000 }),
      ],
      true,
    );
    cluster.events("n1", [eventOf(4, "voted for n2", { wallMs: NOON - 8_000 })], true);
    cluster.events("n1", [eventOf(5, "heard n2")]);
    const expected = ["n1 voted for n2", "n2 won the election", "n2 lost a vote"];
    const later = ["n3 is down (connection refused)", "n1 heard n2"];
    assert.deepEqual(cluster.feed(), [...expected, ...later]);
    assert.equal(cluster.state.feed[0]?.atMs, NOON - 8_000);
  });

  it("dashboard: loading the event history skips all commits and anything older than 12 hours", () => {
    const cluster = SyntheticCluster.healthy(THREE);
    const details = { firstIndex: 1, lastIndex: 9 };
    cluster.events(
      "n1",
      [
        eventOf(1, "started", { wallMs: NOON - 13 * 3_600_000 }),
        eventOf(2, "committed 1–9", { kind: "committed", wallMs: NOON - 5_000, details }),
        eventOf(3, "refused n3", { wallMs: NOON - 3_000 }),
        eventOf(4, "refused n3", { wallMs: NOON - 2_500 }),
      ],
      true,
    );
    assert.deepEqual(cluster.feed(), ["n1 refused n3"]);
    assert.equal(cluster.state.feed[0]?.occurrenceCount, 2);
  });

  it("dashboard: when a node's clock is ahead, the node's past events are not shown with future timestamps", () => {
    const cluster = SyntheticCluster.healthy(THREE);
    cluster.events("n1", [eventOf(1, "started", { wallMs: NOON + 60_000 })], true);
    assert.equal(cluster.state.feed[0]?.atMs, NOON);
  });
});

describe("dashboard state: the status and connection of a node", () => {
  it("a node is shown as live once its first status arrives", () => {
    const cluster = new SyntheticCluster(THREE);
    assert.equal(linkState(cluster, "n1"), "connecting");
    cluster.report(["n1"]);
    assert.equal(linkState(cluster, "n1"), "live");
  });

  it("a status delta changes only the fields that it contains", () => {
    const cluster = SyntheticCluster.healthy(THREE);
    cluster.receive("n1", { kind: "delta", changed: { commitIndex: 1046 } });
    const expected = { ...statusOf("n1", THREE), commitIndex: 1046 };
    assert.deepEqual(cluster.state.links.get(addressOf("n1"))?.status, expected);
  });

  it("a status delta that arrives before any full status is ignored", () => {
    const cluster = new SyntheticCluster(THREE);
    cluster.receive("n1", { kind: "delta", changed: { commitIndex: 9 } });
    assert.equal(cluster.state.links.get(addressOf("n1"))?.status, null);
  });

  it("the dashboard ignores a node's report if it does not recognize the report's kind", () => {
    const cluster = SyntheticCluster.healthy(THREE);
    const before = cluster.state;
    const report = { kind: "weather" } as unknown as LinkReport;
    cluster.receive("n1", report);
    assert.deepEqual(cluster.state, before);
  });

  it("a killed node's outage starts at its last message, unless it had been idle since", () => {
    for (const [idleMs, agoMs] of [
      [30, 30],
      [450, 100],
    ] as const) {
      const cluster = SyntheticCluster.healthy(THREE);
      cluster.report(["n1"]);
      cluster.atMs += idleMs;
      cluster.end("n1", "connecting", "the connection was cut");
      assert.equal(cluster.state.links.get(addressOf("n1"))?.lostAtMs, cluster.atMs - agoMs);
    }
  });

  it("a dropped connection alone does not mark the node as down", () => {
    const cluster = SyntheticCluster.healthy(THREE);
    cluster.end("n3", "connecting", "the connection was cut");
    assert.equal(linkState(cluster, "n3"), "connecting");
    assert.deepEqual(cluster.feed(), []);
  });

  it("when a node keeps refusing connections, the dashboard reports only once that the node is down", () => {
    const cluster = SyntheticCluster.healthy(THREE);
    cluster.refuse("n3");
    cluster.end("n3", "refused", "connection refused");
    cluster.end("n3", "connecting", "the connection was cut");
    assert.equal(linkState(cluster, "n3"), "refused");
    assert.deepEqual(cluster.feed(), ["n3 is down (connection refused)"]);
  });

  it("dashboard: a node is marked as silent only after 1.5 s without a keepalive", () => {
    const cluster = SyntheticCluster.healthy(THREE);
    cluster.pass(1_250, ["n3"]);
    assert.equal(linkState(cluster, "n3"), "live");
    cluster.pass(250, ["n3"]);
    assert.equal(linkState(cluster, "n3"), "silent");
    assert.deepEqual(cluster.feed(), ["n3 is connected but silent for 1.5 s: paused or stuck"]);
  });

  it("dashboard: a silent node is shown as live again at its next keepalive", () => {
    const cluster = SyntheticCluster.healthy(THREE);
    cluster.pass(3_000, ["n3"]);
    cluster.receive("n3", { kind: "tick" });
    assert.equal(linkState(cluster, "n3"), "live");
    assert.equal(cluster.feed().at(-1), "n3 is back after 3 s");
  });

  it("the event for an unreachable node says which peer last heard from the node, and when", () => {
    const cluster = SyntheticCluster.healthy(THREE);
    const peers = statusOf("n1", THREE).peers.map((peer) => ({ ...peer, lastContactMs: 4_100 }));
    const report: LinkReport = { kind: "delta", changed: { peers } };
    cluster.receive("n1", report);
    cluster.receive("n2", report);
    cluster.end("n3", "unreachable", "no answer in time");
    const said = cluster.feed().at(-1);
    assert.equal(said, "n3 is unreachable (no answer in time); n1 last heard from it 4.1 s ago");
  });

  it("dashboard: reports that a node has restarted, and how many entries it is behind", () => {
    const cluster = SyntheticCluster.healthy(THREE);
    cluster.refuse("n3");
    cluster.pass(12_000);
    cluster.report(["n3"], { bootId: "boot-2", lastLogIndex: 982 });
    assert.equal(cluster.feed().at(-1), "n3 is back after 12 s (restarted); 63 entries behind");
  });
});

describe("dashboard state: the event feed", () => {
  it("dashboard: an event that is sent again after the event stream resumes is shown only once", () => {
    const cluster = SyntheticCluster.healthy(THREE);
    const events = [eventOf(1, "voted for n2 in term 7"), eventOf(2, "saw term 8")];
    cluster.events("n1", events);
    cluster.pass(2_000);
    cluster.events("n1", [...events, eventOf(3, "saw term 9")]);
    assert.deepEqual(cluster.feed(), [
      "n1 voted for n2 in term 7",
      "n1 saw term 8",
      "n1 saw term 9",
    ]);
  });

  it("a restarted node's events are shown although their sequence numbers start again at 1", () => {
    const cluster = SyntheticCluster.healthy(THREE);
    cluster.events("n1", [eventOf(9, "voted for n2 in term 7")]);
    cluster.report(["n1"], { bootId: "boot-2" });
    cluster.events("n1", [eventOf(1, "started")]);
    assert.equal(cluster.feed().at(-1), "n1 started");
  });

  it("commit events from all nodes are merged into one line per second", () => {
    const cluster = SyntheticCluster.healthy(THREE);
    for (const [sequence, to] of [1, 2, 3, 4].entries()) {
      for (const id of THREE) {
        const details = { firstIndex: 1_040 + to, lastIndex: 1_040 + to };
        cluster.events(id, [eventOf(sequence + 1, "committed", { kind: "committed", details })]);
      }
    }
    assert.deepEqual(cluster.feed(), ["cluster committed 1041–1044 (4 entries)"]);
    cluster.pass(1_000);
    const details = { firstIndex: 1_045, lastIndex: 1_045 };
    cluster.events("n1", [eventOf(9, "committed", { kind: "committed", details })]);
    assert.equal(cluster.feed().at(-1), "cluster committed entry 1045");
  });

  it("dashboard: a commit is counted once, even if a slower node reports it again", () => {
    const cluster = SyntheticCluster.healthy(THREE);
    const commit = (id: string, firstIndex: number, lastIndex: number) => {
      const details = { firstIndex, lastIndex };
      cluster.events(id, [eventOf(lastIndex, "", { kind: "committed", details })]);
    };
    commit("n2", 1, 100);
    cluster.pass(1_000);
    commit("n2", 101, 200);
    commit("n1", 50, 210);
    const said = [
      "cluster committed 1–100 (100 entries)",
      "cluster committed 101–210 (110 entries)",
    ];
    assert.deepEqual(cluster.feed(), said);
  });

  it("a node's identical events within a second are merged into one line with a count", () => {
    const cluster = SyntheticCluster.healthy(THREE);
    cluster.events("n1", [eventOf(1, "refused n3"), eventOf(2, "refused n3")]);
    cluster.events("n2", [eventOf(1, "refused n3")]);
    const counted = cluster.state.feed.map(({ subject, occurrenceCount }) => [
      subject,
      occurrenceCount,
    ]);
    assert.deepEqual(counted, [
      ["n1", 2],
      ["n2", 1],
    ]);
  });

  it("a gap in a node's event stream is reported with the number of dropped events", () => {
    const cluster = SyntheticCluster.healthy(THREE);
    cluster.receive("n1", { kind: "gap", lost: 7 });
    assert.deepEqual(cluster.feed(), ["n1 dropped 7 events before the dashboard could read them"]);
  });

  it("the event feed keeps only the newest 500 lines", () => {
    const cluster = SyntheticCluster.healthy(["n1"]);
    cluster.events(
      "n1",
      Array.from({ length: 5_000 }, (_, at) => eventOf(at + 1, `event ${at}`)),
    );
    assert.equal(cluster.state.feed.length, 500);
    assert.equal(cluster.state.feed.at(-1)?.text, "event 4999");
  });
});

describe("dashboard state: quorum, leader and rates", () => {
  it("dashboard: reports when the cluster loses and regains its quorum", () => {
    const cluster = new SyntheticCluster(THREE);
    for (const id of THREE) {
      cluster.report([id]);
    }
    assert.deepEqual(cluster.feed(), []);
    cluster.refuse("n3");
    cluster.refuse("n2");
    assert.ok(cluster.feed().includes("cluster lost its quorum: 1 of 3 voters up, 2 needed"));
    cluster.report(["n2"]);
    assert.ok(cluster.feed().includes("cluster regained its quorum: 2 of 3 voters up, 2 needed"));
  });

  it("the dashboard reports no quorum loss when its own first connections time out", () => {
    const cluster = new SyntheticCluster(THREE);
    cluster.report(["n1"]);
    for (const id of ["n2", "n3"]) cluster.end(id, "silent", "connected, but not responding");
    cluster.report();
    assert.deepEqual(
      cluster.feed().filter((text) => text.includes("quorum")),
      [],
    );
  });

  it("the dashboard reports a quorum that was already lost when the dashboard opened", () => {
    const cluster = new SyntheticCluster(THREE);
    cluster.report(["n1"], { role: "preCandidate", leaderId: null });
    for (const id of ["n2", "n3"]) cluster.refuse(id);
    assert.equal(cluster.feed().at(-1), "cluster has no quorum: 1 of 3 voters up, 2 needed");
  });

  it("a stall of the dashboard itself does not mark the nodes as silent", () => {
    const cluster = SyntheticCluster.healthy(THREE);
    cluster.atMs += 2_000;
    cluster.input({ kind: "clock" });
    assert.deepEqual(cluster.feed(), []);
    cluster.pass(250, ["n3"]);
    assert.deepEqual(
      THREE.map((id) => linkState(cluster, id)),
      ["live", "live", "silent"],
    );
  });

  it("the dashboard reports a missing leader once, after one second", () => {
    const cluster = SyntheticCluster.healthy(THREE);
    cluster.report(THREE, { role: "follower", leaderId: null, electionTimerLeft: 0.4 });
    cluster.pass(3_000);
    const said = cluster.feed().filter((text) => text.includes("no leader"));
    assert.deepEqual(said, ["cluster has had no leader for 1.0 s; writes are waiting"]);
  });

  it("if two nodes claim leadership, the node with the higher term is shown as leader (Raft §5.1)", () => {
    const cluster = SyntheticCluster.healthy(THREE);
    cluster.report(["n3"], { role: "leader", currentTerm: 8, votedFor: "n3", leaderId: "n3" });
    assert.equal(cluster.state.report.leader?.id, "n3");
    assert.equal(cluster.state.report.term, 8);
  });

  it("a counter reset after a node restart does not produce a negative write rate", () => {
    const cluster = new SyntheticCluster(["n1"]);
    cluster.report(["n1"], { writesApplied: 1_000 });
    cluster.pass(500);
    cluster.report(["n1"], { writesApplied: 1_100 });
    cluster.pass(500);
    cluster.report(["n1"], { writesApplied: 3, bootId: "boot-2" });
    cluster.pass(500);
    const rates = cluster.state.samples.map((sample) => sample.writesPerSecond);
    assert.deepEqual(rates, [null, 200, null]);
  });
});

describe("dashboard state: properties of random input sequences", () => {
  const event = fc.record({
    kind: fc.constant("events" as const),
    texts: fc.array(fc.string(), { maxLength: 4 }),
  });
  const step = fc.oneof(
    event,
    fc.record({ kind: fc.constant("delta" as const), commitIndex: fc.nat(2_000) }),
    fc.record({ kind: fc.constant("tick" as const) }),
    fc.record({ kind: fc.constant("gap" as const), lost: fc.nat(100) }),
    fc.record({ kind: fc.constant("cut" as const) }),
    fc.record({ kind: fc.constant("wait" as const), ms: fc.nat(3_000) }),
  );

  function replay(trace: readonly unknown[]): SyntheticCluster {
    const cluster = new SyntheticCluster(THREE);
    let sequence = 0;
    cluster.report();
    for (const part of trace as readonly Step[]) {
      if (part.kind === "events") {
        const events: NodeEvent[] = part.texts.map((text) => eventOf((sequence += 1), text));
        cluster.events("n1", events);
      } else if (part.kind === "cut") {
        cluster.refuse("n1");
      } else if (part.kind === "wait") {
        cluster.pass(part.ms, ["n1"]);
      } else {
        const report: LinkReport =
          part.kind === "delta"
            ? { kind: "delta", changed: { commitIndex: part.commitIndex } }
            : part.kind === "gap"
              ? { kind: "gap", lost: part.lost }
              : { kind: "tick" };
        cluster.receive("n1", report);
      }
    }
    return cluster;
  }

  type Step =
    | { readonly kind: "events"; readonly texts: readonly string[] }
    | { readonly kind: "delta"; readonly commitIndex: number }
    | { readonly kind: "tick" | "cut" }
    | { readonly kind: "gap"; readonly lost: number }
    | { readonly kind: "wait"; readonly ms: number };

  it("dashboard: after missed updates, one full status message is enough to bring a node's displayed state up to date", async () => {
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 30 }), (trace) => {
        const cluster = replay(trace);
        const report: LinkReport = { kind: "gap", lost: 3 };
        cluster.receive("n1", report);
        cluster.report();
        const direct = new SyntheticCluster(THREE, cluster.atMs);
        direct.report();
        assert.deepEqual(comparableState(cluster.state), comparableState(direct.state));
      }),
    );
  });

  it("replaying the same inputs always gives the same dashboard state", async () => {
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 20 }), (trace) => {
        const first = replay(trace);
        const frozen = structuredClone(first.state);
        assert.deepEqual(replay(trace).state, frozen);
        first.pass(5_000);
        assert.deepEqual(replay(trace).state, frozen);
      }),
    );
  });

  it("the lines of the event feed are numbered consecutively", async () => {
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 30 }), (trace) => {
        const numbers = replay(trace).state.feed.map((line: FeedLine) => line.number);
        const expected = numbers.map((_, at) => (numbers[0] ?? 0) + at);
        assert.deepEqual(numbers, expected);
      }),
    );
  });
});

function comparableState(state: ClusterState): unknown {
  const links = [...state.links.values()].map(({ status, linkState: verdict }) => ({
    status,
    verdict,
  }));
  return { links, report: state.report };
}

describe("dashboard state: a cluster without nodes", () => {
  it("an empty dashboard has no status and no events after a clock tick", () => {
    const state = reduce(emptyCluster(NOON), { kind: "clock" }, NOON + 10_000);
    assert.equal(hasAnyStatus(state), false);
    assert.deepEqual(state.feed, []);
  });
});
