import assert from "node:assert/strict";
import { test } from "node:test";
import { packData } from "@quorate/wire";
import { NO_EFFECTS } from "../../src/kv/machine/encoded-state.ts";
import { countKeyWrites, encodeOutcome } from "../../src/kv/machine/outcome.ts";
import { joinRecords } from "../../src/kv/encoding/records.ts";
import { decodeCommand, encodeCommand } from "../../src/kv/commands/command-codec.ts";
import type { BatchableChange, KvCommand } from "../../src/kv/commands/kv-command.ts";
import type { KvResult } from "../../src/kv/commands/kv-result.ts";
import { KvStateMachine } from "../../src/kv/kv-state-machine.ts";
import { LoggedMachine } from "../../src/kv/machine/logged-machine.ts";
import type { StateSnapshot } from "../../src/ports/state-machine.ts";
import { describeEachCommand, describeEntry } from "../../src/reports/entry-text.ts";
import { systemClock } from "../../src/server/system-clock.ts";
import { EntryChain } from "../../src/service/state-machine/entry-chain.ts";
import { describeMissingWrite } from "../../src/service/writes/missing-writes.ts";
import { WriteWindow } from "../../src/service/writes/write-window.ts";
import { bytes, loadInto, StoreUnderTest } from "../kv/store-under-test.ts";
import { viewOf } from "../model/checkers/view-of.ts";
import { script, testNode } from "../server/test-node.ts";
import { Leader } from "./housekeeping-leader.ts";

/** The index of the entry that opens it. */
const SESSION = 2;
const NOTHING = new Uint8Array(0);
const ENTRY = { kind: "machine", offset: 0, label: NOTHING, body: NOTHING } as const;
const STATE: KvCommand = { ...ENTRY, step: "state", base: 0, body: packData([[], {}]) };

/** Its serial is its base, and its reply names it. */
function outcome(base: number, keys: readonly string[] = [], ackedBelow = 1) {
  const records = keys.flatMap((key) => [bytes(`\u0001${key}`), bytes("v")]);
  const writes = keys.length === 0 ? null : joinRecords(records);
  return {
    ...ENTRY,
    step: "outcome",
    base,
    label: bytes(`add ${base}`),
    body: encodeOutcome(bytes(`reply ${base}`), NO_EFFECTS, writes),
    session: { sessionId: SESSION, serial: base, ackedBelow },
    clusterTimeMs: 0,
  } as const;
}

const retry = (serial: number, ackedBelow = 1): BatchableChange => ({
  ...outcome(serial, [], ackedBelow),
  step: "retry",
  body: NOTHING,
});
const listOf = (...changes: BatchableChange[]): KvCommand => ({ kind: "changes", changes });
const entryOf = (command: KvCommand) =>
  ({ index: 1, term: 1, kind: "command", data: encodeCommand(command) }) as const;

function storeWithState(level: number): StoreUnderTest {
  const store = new StoreUnderTest(new KvStateMachine(new LoggedMachine()));
  store.apply({ kind: "upgrade", level });
  store.apply({ kind: "openSession", ttlMs: 1000 });
  store.apply(STATE);
  return store;
}

async function bytesOf(saved: StateSnapshot): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  for (let chunk; (chunk = saved.read(4096)) !== null; await saved.fill?.(systemClock)) {
    chunks.push(Buffer.from(chunk));
  }
  return Buffer.concat(chunks);
}

function repliesOf(result: KvResult): string[] {
  if (result.kind === "changes") return result.results.flatMap(repliesOf);
  const isAnswer = result.kind === "applicationAnswer";
  return [isAnswer ? Buffer.from(result.answer).toString() : result.kind];
}

test("shared outcomes: each retry gets its own reply, from before the upgrade too, and after a snapshot or backup", async () => {
  const store = storeWithState(13);
  for (const base of [1, 2]) store.apply(outcome(base), { session: outcome(base).session });
  store.apply({ kind: "upgrade", level: 14 });
  const first = store.apply(listOf(outcome(3), outcome(4), retry(3), outcome(5)));
  assert.deepEqual(repliesOf(first), ["reply 3", "reply 4", "reply 3", "reply 5"]);
  store.apply(outcome(6), { session: outcome(6).session });
  store.apply(listOf(outcome(7), outcome(8)));

  const serials = [1, 2, 3, 4, 5, 6, 7, 8];
  const members = [store];
  for (const saved of [store.machine.snapshot(), store.machine.view()]) {
    const copy = new StoreUnderTest(new KvStateMachine(new LoggedMachine()));
    await loadInto(copy.machine, await bytesOf(saved));
    copy.index = store.index;
    assert.equal(copy.machine.stateHash(), store.machine.stateHash());
    members.push(copy);
  }
  for (const member of members) {
    const replies = repliesOf(member.apply(listOf(...serials.map((serial) => retry(serial)))));
    assert.deepEqual(
      replies,
      serials.map((serial) => `reply ${serial}`),
    );
    // An acknowledgement frees one reply of the entry, and keeps its neighbours.
    assert.deepEqual(repliesOf(member.apply(listOf(retry(4, 4), retry(5)))), [
      "reply 4",
      "reply 5",
    ]);
    member.apply({ kind: "closeSession", sessionId: SESSION });
    assert.equal(member.machine.replyBytes, 0);
  }
});

test("shared outcomes: once one is refused, the later ones of its entry change nothing", () => {
  const store = storeWithState(14);
  const expired = { ...outcome(2, ["b"]), session: { sessionId: 99, serial: 1, ackedBelow: 1 } };
  const result = store.apply(listOf(outcome(1, ["a"]), expired, outcome(3, ["c"])));
  assert.deepEqual(repliesOf(result), ["reply 1", "sessionExpired", "refusal"]);
  assert.deepEqual([store.machine.keyCount, store.machine.machine?.version], [1, 2]);
});

test("shared outcomes: a restore to a revision stops between two commands of an entry", () => {
  const store = storeWithState(14);
  store.machine.stopAt(2);
  store.apply(
    listOf(outcome(1, ["a"]), outcome(2), outcome(3, ["b"]), outcome(4), outcome(5, ["c"])),
  );
  assert.deepEqual([store.machine.keyCount, store.machine.machine?.version], [2, 4]);
});

test("shared outcomes: a list keeps its golden bytes, and holds none of the leader's own steps", () => {
  const change = { ...retry(3), label: bytes("a"), session: null };
  const golden = "040100000000000000000000000018030c00000000000000000004000000000003000000000161";
  const data = encodeCommand(listOf(change));
  assert.equal(Buffer.from(data).toString("hex"), golden);
  for (const step of ["barrier", "part", "state", "outcome", "retry"] as const) {
    const { kind } = decodeCommand(encodeCommand(listOf({ ...outcome(1), step })));
    assert.equal(kind, step === "outcome" || step === "retry" ? "changes" : "invalid", step);
  }
});

test("shared outcomes: the keys of an outcome are counted", () => {
  const counts = [[], ["a"], ["a", "bb", "ccc"]].map((keys) =>
    countKeyWrites(outcome(1, keys).body),
  );
  assert.deepEqual([...counts, countKeyWrites(NOTHING)], [0, 1, 3, 0]);
});

test("shared outcomes: a restarted node does not call a key missing that any command of an entry may write", () => {
  const explain = (...changes: BatchableChange[]): string | null => {
    const { driver } = testNode({
      view: () => viewOf({ lastLogIndex: 1 }),
      driver: { entryAt: () => entryOf(listOf(...changes)) },
    });
    return describeMissingWrite(() => true, driver);
  };
  assert.match(explain(outcome(1), outcome(2, ["a"])) ?? "", /may affect the result/u);
  assert.equal(explain(outcome(1), retry(1)), null);
});

test("shared outcomes: the dashboard names an entry's commands, and data inspect lists every one", () => {
  const pair = entryOf(listOf(outcome(1), outcome(2)));
  assert.equal(describeEntry(pair).text, "2 operations: apply add 1, apply add 2");
  const bases = Array.from({ length: 100 }, (_, at) => at + 1);
  assert.deepEqual(
    describeEachCommand(entryOf(listOf(...bases.map((base) => outcome(base))))),
    bases.map((base) => ({ index: 1, term: 1, kind: "machine", text: `apply add ${base}` })),
  );
  const put = {
    kind: "put",
    key: bytes("k"),
    value: NOTHING,
    session: null,
    clusterTimeMs: 0,
  } as const;
  assert.equal(describeEachCommand(entryOf(listOf(put, put))).length, 1);
});

test("shared outcomes: members compare their states afterwards, although the revision has not risen", () => {
  const leader = new Leader(undefined, undefined, new KvStateMachine(new LoggedMachine()), 14);
  leader.do(STATE);
  leader.clock.pass(60_000);
  const count = leader.results.length;
  leader.do(listOf({ ...outcome(1), session: null }, { ...outcome(2), session: null }));
  leader.clock.pass(60_000);
  const checks = leader.results.slice(count).filter((one) => one.kind === "maintained");
  assert.deepEqual([checks.length, checks.at(-1)?.isConfirmed], [2, true]);
});

test("shared outcomes: what a flush has admitted is proposed when it returns, even if the rest must wait", () => {
  const entries: Uint8Array[] = [];
  const node = testNode({
    store: storeWithState(14).machine,
    driver: { propose: (data) => void entries.push(data) },
  });
  let room = 2;
  const window = script(new WriteWindow(node), { tryGrowLog: () => room-- > 0 });
  const chain = new EntryChain(node, window, () => undefined);
  const answer = { done: () => undefined, refuse: () => undefined };
  const sender = { address: "", session: null, principal: null, mayShareEntry: true, ...answer };
  for (const { label, body } of [outcome(1), outcome(2), outcome(3)]) {
    chain.add("outcome", label, body, sender);
  }
  assert.equal(chain.flush(), false);
  assert.deepEqual(
    entries.map((data) => describeEntry({ index: 1, term: 1, kind: "command", data }).text),
    ["state machine: barrier", "2 operations: apply add 1, apply add 2"],
  );
});
