import assert from "node:assert/strict";
import { test } from "node:test";
import type { AimedFault, Gate, LinkFault, RaftMessage, WeakLink } from "@quorate/wire";
import { InjectedFaults } from "../../src/faults/injected-faults.ts";
import type { Clock } from "../../src/ports/clock.ts";
import type { Storage } from "../../src/ports/storage.ts";
import { silentLogger } from "../../src/reports/log.ts";
import { SeededRandom } from "../../../sim/src/index.ts";
import { LinkFaultInjector } from "../../src/transport/link-fault-injector.ts";
import { appendEntries, appendReply, entry } from "../harness/hand-driven/server-under-test.ts";
import { followEvents, testNode } from "../server/test-node.ts";

const GATE: Gate = {
  kind: "gate",
  action: "drop",
  direction: "to",
  message: "AppendEntries",
  peer: null,
  index: null,
  commit: null,
  term: null,
};
const LINK: WeakLink = {
  kind: "link",
  peer: "n2",
  direction: "to",
  dropRate: 0,
  delayMs: 50,
  jitterMs: 10,
};
const RULE: LinkFault = { peer: "n2", direction: "to", dropRate: 1, delayMs: 0 };
const BATCH = { sequence: 1, hardState: null, entries: [] };

function bench() {
  let nowMs = 0;
  const timers = new Set<{ dueMs: number; fn: () => void }>();
  const clock: Clock = {
    nowMs: () => nowMs,
    soon: (fn) => void clock.after(0, fn),
    after: (delayMs, fn) => {
      const timer = { dueMs: nowMs + delayMs, fn };
      timers.add(timer);
      return { cancel: () => timers.delete(timer) };
    },
  };
  const pass = (ms: number): void => {
    for (const endMs = nowMs + ms; nowMs < endMs;) {
      nowMs += 1;
      for (const timer of Array.from(timers)) {
        if (timer.dueMs <= nowMs && timers.delete(timer)) timer.fn();
      }
    }
  };
  const happened: string[] = [];
  const told: string[] = [];
  const passed: RaftMessage[] = [];
  const links: (readonly LinkFault[])[] = [];
  const node = testNode();
  node.transport.setFaults = (set) => void links.push(set);
  followEvents(node, ({ text }) => told.push(text));
  const faults = new InjectedFaults({
    nodeId: "n1",
    clock,
    log: silentLogger(),
    storage: { persist: () => happened.push(`write at ${nowMs}`) } as unknown as Storage,
    exitHandlers: { crash: () => happened.push("crash"), failDisk: () => happened.push("failure") },
    transport: node.transport,
    telemetry: node.telemetry,
  });
  const send = (message: RaftMessage, to = "n2") =>
    faults.gates.intercept("to", to, message, (one) => passed.push(one));
  /** As when the machine is suspended: time passes, but timers stand still. */
  const suspend = (ms: number): void => {
    nowMs += ms;
    for (const timer of timers) timer.dueMs += ms;
  };
  return { faults, clock, pass, suspend, happened, told, passed, links, send, timers };
}

test("injected faults: each fault expires after its own duration, reports its start and end, and leaves no timer", () => {
  const { faults, pass, told, timers } = bench();
  faults.setFault(LINK, 100);
  faults.setFault(GATE, 2500);
  pass(100);
  assert.deepEqual(faults.activeFaults, [GATE]);
  pass(2400);
  assert.deepEqual([faults.activeFaults, timers.size], [[], 0]);
  assert.deepEqual(told, [
    "has a degraded link to n2 (50±10 ms delay), on purpose",
    "drops outgoing AppendEntries, on purpose",
    "no longer has a degraded link to n2 (50±10 ms delay)",
    "no longer drops outgoing AppendEntries",
  ]);
});

test("fault injection: on the same link, a rule from setLinkRules() overrides a fault from setFault() until the rule expires", () => {
  const { faults, pass, links, timers } = bench();
  faults.setFault(LINK, 300);
  faults.setLinkRules([RULE], 100);
  pass(100);
  assert.deepEqual(links, [[LINK], [RULE], [LINK]]);
  faults.setLinkRules([RULE], 400);
  pass(399);
  assert.deepEqual([faults.activeFaults, links.at(-1)], [[], [RULE]]);
  pass(1);
  assert.deepEqual([links.at(-1), timers.size], [[], 0]);
});

test("fault injection: after a node has stopped, new network fault rules are rejected and no timer is left running", () => {
  const { faults, links, timers } = bench();
  faults.beginStop();
  assert.equal(faults.setLinkRules([RULE], 100), null);
  faults.stop();
  assert.equal(faults.setLinkRules([], 0), "the node is stopping");
  assert.equal(faults.setLinkRules([RULE], 100), "the node is stopping");
  faults.setFault(null, 0);
  assert.deepEqual([links, timers.size], [[[RULE]], 0]);
});

test("fault injection: the TTL of a network fault rule keeps running while the machine is suspended", () => {
  const { faults, pass, suspend, links } = bench();
  faults.setLinkRules([RULE], 600_000);
  pass(10_000);
  assert.deepEqual(links, [[RULE]]);
  suspend(600_000);
  pass(1100);
  assert.deepEqual(links, [[RULE], []]);
});

test("message faults: a filter drops only messages that match all of its conditions", () => {
  const { faults, send, passed } = bench();
  faults.setFault({ ...GATE, peer: "n2", index: 7, commit: 5, term: 3 }, 100);
  const meant = appendEntries({ term: 3, entries: [entry(7, 3)], leaderCommit: 5 });
  send(meant);
  assert.equal(passed.length, 0);
  for (const other of [
    { term: 2 },
    { entries: [] },
    { entries: [entry(6, 3)] },
    { leaderCommit: 4 },
  ]) {
    send({ ...meant, ...other });
  }
  send(meant, "n3");
  send(appendReply({ term: 3, matchIndex: 7 }));
  faults.gates.intercept("from", "n2", meant, (one) => passed.push(one));
  assert.equal(passed.length, 7);
});

test("fault injection: when a 'hold' fault expires, the first 16 MB of the held messages are delivered in order", () => {
  const { faults, send, passed, pass } = bench();
  faults.setFault({ ...GATE, action: "hold" }, 100);
  const entries = [{ ...entry(1, 1), data: new Uint8Array(1024 * 1024) }];
  for (let term = 1; term <= 20; term += 1) send(appendEntries({ term, entries }));
  faults.setFault(LINK, 50);
  pass(99);
  assert.equal(passed.length, 0);
  pass(1);
  assert.deepEqual(
    passed.map(({ term }) => term),
    Array.from({ length: 16 }, (_, at) => at + 1),
  );
});

test("fault injection: a slow disk delays a write, a full disk blocks the write, and a failing disk reports a failure", () => {
  for (const [trouble, expected] of [
    ["slow", "write at 30"],
    ["full", "write at 60"],
    ["failing", "failure"],
  ] as const) {
    const { faults, pass, happened } = bench();
    faults.setFault({ kind: "disk", trouble, delayMs: 30 }, 1000);
    faults.disk.persist(BATCH, () => assert.fail("only the storage says that a write is durable"));
    pass(60);
    assert.equal(faults.disk.shortage !== null, trouble === "full");
    faults.beginStop();
    assert.deepEqual(happened, [expected]);
    assert.equal(faults.setFault(GATE, 1), "the node is stopping");
  }
});

test("injected faults: a fault that could never take effect is rejected", () => {
  const { faults } = bench();
  const wrong: [AimedFault, RegExp][] = [
    [{ ...LINK, peer: "n1" }, /itself/u],
    [{ ...LINK, jitterMs: 51 }, /jitter cannot exceed/u],
    [{ ...LINK, delayMs: 60_001 }, /at most/u],
    [{ ...GATE, message: "PreVote", index: 1 }, /no log index to match/u],
    [{ ...GATE, message: "PreVote", commit: 1 }, /no commit index to match/u],
    [{ ...GATE, message: "PutReply" }, /cannot drop it/u],
    [{ ...GATE, action: "hold", message: "Put" }, /only receives/u],
  ];
  for (const [fault, words] of wrong) assert.match(faults.setFault(fault, 10) ?? "", words);
  assert.deepEqual(faults.activeFaults, []);
});

test("link faults: delays stay within the jitter, and a busy link keeps its message order and throughput", () => {
  const { clock, pass } = bench();
  const line = new LinkFaultInjector(clock, new SeededRandom("jitter"));
  line.setRules([LINK]);
  const delays: number[] = [];
  for (let sent = 0; sent < 1000; sent += 1) {
    const sentMs = clock.nowMs();
    line.apply("n2", "to", () => assert.equal(delays.push(clock.nowMs() - sentMs), sent + 1));
    pass(sent < 100 ? 30 : 0.1);
  }
  pass(61);
  assert.equal(delays.length, 1000);
  assert.deepEqual([Math.min(...delays) < 45, Math.max(...delays) > 55], [true, true]);
  assert.ok(delays.every((ms) => ms >= 40 && ms <= 61));
});

test("injected faults: at the maximum number, a fault can be extended but none can be added", () => {
  const { faults, pass } = bench();
  const set = (peer: string, ttlMs: number) => faults.setFault({ ...LINK, peer }, ttlMs);
  for (let count = 0; count < 64; count++) assert.equal(set(`p${count}`, 100), null);
  assert.match(set("p64", 100) ?? "", /maximum of 64/u);
  assert.equal(set("p0", 200), null);
  pass(150);
  assert.deepEqual(faults.activeFaults, [{ ...LINK, peer: "p0" }]);
});
