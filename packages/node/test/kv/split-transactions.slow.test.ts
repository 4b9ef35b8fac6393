import assert from "node:assert/strict";
import { test } from "node:test";
import type { LogEntry, Operation, SessionOperation } from "@quorate/wire";
import { SeededRandom, simulate } from "@quorate/node/testing";
import { encodeCommand, isTransaction } from "../../src/kv/commands/command-codec.ts";
import type { KvCommand } from "../../src/kv/commands/kv-command.ts";
import type { KvResult } from "../../src/kv/commands/kv-result.ts";
import { NEWEST_LEVEL, type StoreLevel } from "../../src/kv/features.ts";
import { KvStateMachine } from "../../src/kv/kv-state-machine.ts";
import { TURN_WORK } from "../../src/ports/work.ts";
import {
  doing,
  first,
  inBatches,
  keyAt,
  nested,
  put,
  read,
  remove,
  times,
} from "../limits/operations.ts";
import { comparable } from "./generated/comparable.ts";
import { generateRun } from "./generated/generated-run.ts";
import { StoreNode } from "./generated/store-node.ts";
import { readAll, restoreInto } from "./store-under-test.ts";

const IS_LONG = process.env["QUORATE_LONG_TESTS"] === "1";

/** Two stores with one log. One applies each entry whole, and the other in parts. */
class Twins {
  readonly whole = new StoreNode({ below: () => 0 }).store;
  readonly parts = new StoreNode({ below: () => 0 }).store;
  partWork: number | undefined;
  between = (): void => undefined;
  /** The work of each part of the last entry, and then of applying it. */
  works: number[] = [];
  #index = 0;

  play(entry: LogEntry): KvResult {
    const { whole, parts } = this;
    const hash = parts.stateHash();
    this.works = [];
    let { work } = parts;
    while (parts.prepare(entry, this.partWork)) {
      this.works.push(parts.work - work);
      if (isTransaction(entry.data)) assert.equal(parts.viewHash(), hash);
      this.between();
      work = parts.work;
    }
    const result = parts.apply(entry);
    this.works.push(parts.work - work);
    assert.deepEqual(comparable(result), comparable(whole.apply(entry)));
    assert.equal(parts.stateHash(), whole.stateHash());
    return result;
  }

  entryOf(command: KvCommand, session: SessionOperation | null = null): LogEntry {
    const data = encodeCommand(command, { clusterTimeMs: 0, session });
    return { index: ++this.#index, term: 1, kind: "command", data };
  }

  apply(command: KvCommand, session: SessionOperation | null = null): KvResult {
    return this.play(this.entryOf(command, session));
  }

  load(operations: readonly Operation[], size?: number): void {
    for (const transaction of inBatches(operations, size)) this.apply({ kind: "txn", transaction });
  }
}

function upgraded(): Twins {
  const twins = new Twins();
  twins.apply({ kind: "upgrade", level: NEWEST_LEVEL });
  return twins;
}

test("split transactions: generated logs give the same results and hashes with a pause at every step", () => {
  let pauses = 0;
  for (let seed = 1; seed <= (IS_LONG ? 300 : 10); seed++) {
    const random = new SeededRandom(`split ${seed}`);
    const level = random.pick<StoreLevel>([2, 3, NEWEST_LEVEL, NEWEST_LEVEL]);
    const twins = new Twins();
    twins.partWork = 1;
    twins.between = () => {
      pauses += 1;
      twins.parts.sweep();
    };
    for (const step of generateRun(random, { requests: 300, level }).steps) {
      // Leaves compacted history for the sweep between the parts.
      twins.parts.holdChanges(random.pick([0, 0, Infinity]));
      if ("entry" in step) twins.play(step.entry);
    }
  }
  assert.ok(pauses > 1000, `${pauses} pauses`);
});

test("split transactions: reads of a past revision, and a retry that repeats them, pause within a range", () => {
  const twins = upgraded();
  const range = first("k", 30_000);
  twins.load([put(keyAt("k", 7))]);
  twins.apply({ kind: "openSession", ttlMs: 60_000, sessionId: 2 ** 52 + 1 });
  const session = { sessionId: 2 ** 52 + 1, serial: 1, ackedBelow: 1 };
  const current: KvCommand = { kind: "txn", transaction: nested(times(30, () => read(range))) };
  const original = twins.apply(current, session);
  assert.equal(original.kind, "txnAnswer");
  twins.load(times(30_000, (at) => put(keyAt("k", at))));
  const past = nested(times(30, () => read(range, { revision: 1 })));
  for (const [command, of] of [
    [{ kind: "txn", transaction: past }, null],
    [current, session],
  ] as const) {
    const estimate = twins.parts.workEstimate().ofTransaction(command.transaction, of);
    const result = twins.apply(command, of);
    if (of !== null) assert.deepEqual(result, original);
    const { works } = twins;
    assert.ok(works.length > 15 && Math.max(...works) < 0.27 * TURN_WORK, works.join());
    assert.ok(works.reduce((sum, work) => sum + work) <= estimate);
  }
});

test("split transactions: a sort by value is stable, although the sweep moves its values meanwhile", () => {
  const twins = upgraded();
  const random = new SeededRandom("sort");
  const ranks = times(200, () => random.below(20));
  const valueOf = (at: number): Uint8Array => new Uint8Array(20_000).fill(ranks[at] ?? 0, 19_000);
  const garbage = (at: number): Operation => put(keyAt("g", at), new Uint8Array(30_000).fill(255));
  twins.load(
    ranks.flatMap((_, at) => [put(keyAt("k", at), valueOf(at)), garbage(at)]),
    40,
  );
  twins.parts.holdChanges(0);
  twins.load([remove(first("g", 200))]);
  twins.load([put(keyAt("z", 0))]);
  twins.apply({ kind: "compact", revision: twins.parts.revision });
  twins.partWork = 1;
  let pauses = 0;
  twins.between = () => {
    // The scan of the first range has ended by then.
    if (++pauses < 500) return;
    twins.parts.holdChanges(pauses - 100);
    twins.parts.sweep();
  };
  for (const [sortOrder, limit] of [
    ["ascend", 0],
    ["descend", 70],
    ["ascend", 1],
  ] as const) {
    const sorted = read(first("k", 200), { sortTarget: "value", sortOrder, limit, keysOnly: true });
    const result = twins.apply({ kind: "txn", transaction: doing(sorted) });
    const [answer] = result.kind === "txnAnswer" ? result.answer.responses : [];
    assert.ok(answer?.kind === "range");
    const direction = sortOrder === "ascend" ? 1 : -1;
    const order = [...ranks.keys()].sort((a, b) => direction * ((ranks[a] ?? 0) - (ranks[b] ?? 0)));
    const expected = order.slice(0, limit > 0 ? limit : undefined).map((at) => keyAt("k", at));
    assert.deepEqual(comparable(answer.kvs.map(({ key }) => key)), comparable(expected));
    assert.ok(Math.max(...twins.works) < TURN_WORK / 2);
  }
  assert.ok(!twins.parts.isSweepBehind);
});

test("split transactions: a snapshot between parts lacks the transaction, and installing one drops its run", () => {
  const twins = upgraded();
  const { parts } = twins;
  twins.load(times(100, (at) => put(keyAt("k", at))));
  const transaction = doing(put(keyAt("k", 1)), remove(first("j", 1)), read(first("k", 100)));
  const entry = twins.entryOf({ kind: "txn", transaction });
  for (let count = 0; count < 20; count++) assert.ok(parts.prepare(entry, 1));
  assert.ok(!parts.isMidEntry);
  restoreInto(parts, readAll(parts.snapshot()), 65_536);
  assert.equal(twins.play(entry).revision, 2);
});

test("split transactions: a simulated cluster is correct if each step takes an event loop iteration", async () => {
  let pauses = 0;
  class PausingMachine extends KvStateMachine {
    #parts = 0;

    override get work(): number {
      return super.work + TURN_WORK * this.#parts;
    }

    override prepare(entry: LogEntry): boolean {
      if (!super.prepare(entry, 1)) return false;
      this.#parts += 1;
      if (isTransaction(entry.data)) pauses += 1;
      return true;
    }
  }
  const parts = { createStateMachine: () => new PausingMachine() };
  for (let seed = 1; seed <= (IS_LONG ? 40 : 2); seed++) {
    const overrides = { sizes: { "store-users": 3 } };
    const { failure } = await simulate(seed, { parts, overrides });
    assert.equal(failure, null, `seed ${seed}`);
  }
  assert.ok(pauses > 100, `${pauses} pauses`);
});
