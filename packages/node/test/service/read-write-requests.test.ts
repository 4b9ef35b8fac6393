import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClientReply, GetRequest, LogEntry, SessionOperation } from "@quorate/wire";
import { configurationOf } from "@quorate/wire";
import { encodeCommand } from "../../src/kv/commands/command-codec.ts";
import { KvStateMachine } from "../../src/kv/kv-state-machine.ts";
import type { RaftView } from "../../src/raft/index.ts";
import { describeMissingWrite } from "../../src/service/writes/missing-writes.ts";
import { describeQuorum } from "../../src/membership/quorum-arithmetic.ts";
import { UNKNOWN_AGE_MS } from "../../src/driver/read-freshness.ts";
import { ReadRequests } from "../../src/service/reads/read-requests.ts";
import type { Refusal } from "../../src/service/refusal.ts";
import { WriteRequests } from "../../src/service/writes/write-requests.ts";
import { writableTestNode } from "../server/test-node.ts";
import { peerOf, viewOf } from "../model/checkers/view-of.ts";
import { SimClock } from "../server/sim-clock.ts";

type Answer = ClientReply | Refusal;

const KEY = Uint8Array.of(1);
const STALE: GetRequest = {
  type: "Get",
  requestId: 1,
  key: KEY,
  consistency: "stale",
  maxStalenessMs: null,
  minRevision: 0,
};

/** Writes that are applied to a store the moment that they are proposed. */
class Node {
  readonly clock = new SimClock();
  readonly store = new KvStateMachine();
  readonly writes: WriteRequests;
  readonly reads: ReadRequests;
  ageMs = 0;
  commitIndex = 0;
  #index = 1;

  constructor() {
    const live = viewOf({ role: "leader", currentTerm: 3 });
    const node = writableTestNode({
      store: this.store,
      clock: this.clock,
      view: () => ({ ...live, commitIndex: this.commitIndex }),
      driver: {
        beforeNextBatch: (propose) => propose(),
        propose: (data, done) => {
          this.#index += 1;
          const index = this.#index;
          const result = this.store.apply({ index, term: 3, kind: "command", data });
          done({ kind: "applied", index, term: 3, result });
        },
        readIndex: () => assert.fail("a stale read asks nobody"),
      },
    });
    node.readFreshness.ageMs = () => this.ageMs;
    const step = (): void => {
      node.clusterClock.onStep(live, live);
      this.clock.after(250, step);
    };
    step();
    this.writes = new WriteRequests(node);
    this.reads = new ReadRequests(node);
  }

  get(changes: Partial<GetRequest> = {}): Answer[] {
    const answers: Answer[] = [];
    this.reads.read({ ...STALE, ...changes }, (answer) => answers.push(answer));
    return answers;
  }

  put(session: SessionOperation | null, ifRevision: number | null = null): Answer {
    const answers: Answer[] = [];
    const put = { type: "Put", requestId: 1, key: KEY, value: KEY, ifRevision, session } as const;
    this.writes.write(put, (answer) => answers.push(answer));
    const [answer] = answers;
    assert.ok(answer !== undefined);
    return answer;
  }

  openSession(): { sessionId: number; ttlMs: number } {
    const answers: Answer[] = [];
    this.writes.write({ type: "OpenSession", requestId: 1 }, (answer) => answers.push(answer));
    const [answer] = answers;
    assert.ok(answer !== undefined && "type" in answer && answer.type === "SessionReply");
    return answer;
  }
}

function codeOf(answer: Answer | undefined): string | undefined {
  return answer !== undefined && "code" in answer ? answer.code : answer?.type;
}

// Rules: S10
test("writes: a write retried in a session takes effect once and gets the original reply", () => {
  const node = new Node();
  const { sessionId } = node.openSession();
  const first = node.put({ sessionId, serial: 1, ackedBelow: 1 });
  const repeat = node.put({ sessionId, serial: 1, ackedBelow: 1 });
  assert.ok("type" in first && first.type === "PutReply" && first.created);
  assert.deepEqual(repeat, first);
  assert.equal(node.store.revision, 1);
});

// Rules: 51
test("writes: a client session's expiry is determined only by the timestamps in the log (§6.3)", () => {
  const node = new Node();
  const { sessionId, ttlMs } = node.openSession();
  const write = (serial: number): string | undefined =>
    codeOf(node.put({ sessionId, serial, ackedBelow: serial }));
  node.clock.pass(ttlMs - 1000);
  assert.equal(write(1), "PutReply");
  node.clock.pass(ttlMs - 1000);
  assert.equal(write(2), "PutReply", "each write is a sign of life");
  node.clock.pass(ttlMs + 1000);
  assert.equal(write(3), "sessionExpired");
  assert.equal(write(1), "sessionExpired", "never made anew in silence");
});

test("writes: a failed condition reports the key's current revision, and changes nothing", () => {
  const node = new Node();
  node.put(null);
  const refused = node.put(null, 7);
  assert.deepEqual(refused, {
    type: "ErrorReply",
    requestId: 1,
    outcome: "notApplied",
    leaderId: null,
    leaderAddress: null,
    compactRevision: null,
    reason: null,
    code: "conditionFailed",
    message: "the condition is false: the key exists, and was last changed at revision 1",
  });
  assert.equal(codeOf(node.put(null, 0)), "conditionFailed");
  assert.equal(codeOf(node.put(null, 1)), "PutReply");
});

test("client sessions: a node rejects a write whose sequence number is 0 or already acknowledged", () => {
  const node = new Node();
  assert.equal(codeOf(node.put({ sessionId: 1, serial: 0, ackedBelow: 0 })), "invalid");
  assert.equal(codeOf(node.put({ sessionId: 1, serial: 1, ackedBelow: 2 })), "invalid");
});

// Rules: S29
test("reads: a stale read is refused if the state may be older than maxStalenessMs", () => {
  const node = new Node();
  node.ageMs = 400;
  assert.equal(codeOf(node.get({ maxStalenessMs: 399 })[0]), "tooStale");
  const [answer] = node.get({ maxStalenessMs: 400 });
  assert.ok(answer !== undefined && "type" in answer && answer.type === "GetReply");
  assert.equal(answer.ageMs, 400);
});

// Rules: 52
test("reads: a read with a future minRevision waits for that revision, up to a timeout", () => {
  const node = new Node();
  const early = node.get({ minRevision: 1 });
  const late = node.get({ minRevision: 2 });
  assert.deepEqual([early, late], [[], []]);
  node.put(null);
  node.reads.onApplied();
  assert.deepEqual([early.map(codeOf), late], [["GetReply"], []]);
  node.clock.pass(1000);
  assert.deepEqual(late.map(codeOf), ["behind"]);
  node.put(null);
  node.reads.onApplied();
  assert.deepEqual([early.length, late.length], [1, 1]);
});

/** The ReadFreshness of a node whose ReadIndex requests are decided by `confirm`. */
test("reads: a node with unapplied committed entries refuses reads as 'behind' until it hears from a leader", () => {
  const node = new Node();
  node.commitIndex = 7;
  node.ageMs = 300;
  assert.equal(codeOf(node.get()[0]), "GetReply", "a leader was heard: it knows what is committed");
  node.ageMs = UNKNOWN_AGE_MS;
  assert.equal(codeOf(node.get()[0]), "behind");
  node.commitIndex = 0;
  assert.equal(codeOf(node.get()[0]), "GetReply");
});

test("describeMissingWrite: says which unapplied log entry could change the result of a read", () => {
  const put = (name: number): Uint8Array =>
    encodeCommand({ kind: "put", key: Uint8Array.of(name), value: KEY });
  const log: LogEntry[] = [
    { index: 1, term: 1, kind: "command", data: put(1) },
    { index: 2, term: 1, kind: "noop", data: new Uint8Array() },
    { index: 3, term: 1, kind: "command", data: put(2) },
  ];
  const driverAt = (lastApplied: number, view: Partial<RaftView> = {}) =>
    writableTestNode({
      view: () => viewOf({ commitIndex: lastApplied, lastLogIndex: 3, ...view }),
      driver: { lastApplied, entryAt: (index) => log[index - 1] ?? null },
    }).driver;
  const missing = (key: number, lastApplied: number, view?: Partial<RaftView>): string | null =>
    describeMissingWrite(([byte]) => byte === key, driverAt(lastApplied, view));
  assert.match(missing(2, 1) ?? "", /^entry 3 of its log may affect the result/u);
  assert.deepEqual([missing(1, 1), missing(2, 3)], [null, null]);
  const configuration = configurationOf({ voters: [] });
  assert.match(missing(3, 0, { configuration }) ?? "", /waiting to be added/u);
  const restarted = driverAt(1, { commitIndex: 3 });
  assert.match(describeMissingWrite(null, restarted) ?? "", /1 of 3 committed/u);
  const whole = driverAt(3);
  assert.equal(describeMissingWrite(null, whole), null, "what it has it tells");
});

test("describeQuorum: counts the responsive voters before and after a membership change", () => {
  const view: RaftView = viewOf({
    role: "leader",
    peers: [peerOf({ id: "n2" }), peerOf({ id: "n3", recentlyActive: false })],
  });
  const { summaryLines, faultToleranceAfter } = describeQuorum(
    view,
    "n1",
    ["n1", "n2"],
    writableTestNode().lag,
  );
  assert.equal(faultToleranceAfter, 0);
  assert.match(
    summaryLines[0] ?? "",
    /2 of 3 voters respond \(not n3\), the quorum is 2; no further failure/u,
  );
  assert.equal(
    describeQuorum(view, "n1", ["n1", "n3"], writableTestNode().lag).faultToleranceAfter,
    -1,
  );
});
