import assert from "node:assert/strict";
import { test } from "node:test";
import type { LogEntry, Transaction } from "@quorate/wire";
import { SeededRandom } from "@quorate/wire/random";
import { decodeCommand, encodeCommand } from "../../../src/kv/commands/command-codec.ts";
import type { KvResult } from "../../../src/kv/commands/kv-result.ts";
import { NEWEST_LEVEL, type StoreLevel } from "../../../src/kv/primitives/features.ts";
import { isConditionalWrite } from "../../../src/kv/transaction/conditional-write.ts";
import { generateRun } from "./generated-run.ts";
import { Replica } from "./replica.ts";

const SEEDS = process.env["QUORATE_LONG_TESTS"] === "1" ? 400 : 16;
const NOTHING = { kind: "txn", compare: [], success: [], failure: [] } as const;

/**
 * An equivalent transaction that needs the same permissions, but takes the general path instead of
 * the fast path.
 */
function forceGeneralPath({ compare, success, failure }: Transaction): Transaction {
  return compare.length === 0
    ? { compare, success, failure: [...failure, NOTHING] }
    : { compare: [...compare, ...compare], success, failure };
}

/** Also returns the positions of the entry's conditional writes among its changes. */
function forceGeneralPaths(entry: LogEntry): { entry: LogEntry; positions: number[] } {
  const command = decodeCommand(entry.data);
  if (command.kind !== "txn" && command.kind !== "changes") return { entry, positions: [] };
  const positions: number[] = [];
  for (const [at, change] of (command.kind === "txn" ? [command] : command.changes).entries()) {
    if (change.kind !== "txn" || !isConditionalWrite(change.transaction)) continue;
    const transaction = forceGeneralPath(change.transaction);
    assert.ok(!isConditionalWrite(transaction));
    Object.assign(change, { transaction });
    positions.push(at);
  }
  return { entry: { ...entry, data: encodeCommand(command, command) }, positions };
}

function describe(result: KvResult | undefined): string | undefined {
  if (result?.kind === "refusal") return result.refusal.code;
  if (result?.kind !== "txnAnswer") return result?.kind;
  return [result.answer.succeeded, ...result.answer.responses.map(({ kind }) => kind)].join(":");
}

function checkSeed(seed: number, seen: Set<unknown>): void {
  const level = Math.min(NEWEST_LEVEL, 2 + (seed % 16)) as StoreLevel;
  const options = { requests: 200, level, favorsConditionalWrites: true };
  const [direct, planned] = [new Replica(), new Replica()];
  for (const step of generateRun(new SeededRandom(`seed ${seed}`), options).steps) {
    if ("read" in step) {
      assert.deepEqual(direct.play(step), planned.play(step));
      continue;
    }
    const { entry, positions } = forceGeneralPaths(step.entry);
    while (direct.store.prepare(step.entry));
    while (planned.store.prepare(entry));
    const result = direct.play(step) as KvResult;
    assert.deepEqual(result, planned.play({ entry }));
    assert.equal(direct.store.stateHash(), planned.store.stateHash());
    for (const at of positions) {
      seen.add(describe(result.kind === "changes" ? result.results[at] : result));
    }
  }
  assert.deepEqual(direct.observe(), planned.observe());
}

test("conditional writes: the fast path gives the same replies, events and hashes as the general transaction path", () => {
  const seen = new Set<unknown>();
  for (let seed = 1; seed <= SEEDS; seed++) {
    try {
      checkSeed(seed, seen);
    } catch (cause) {
      throw new Error(`seed ${seed}: ${String(cause)}`, { cause });
    }
  }
  const expected = `true:put true:deleteRange true:range:put false false:range false:put
    keyNotFound leaseNotFound sessionExpired`;
  assert.deepEqual(
    expected.split(/\s+/u).filter((one) => !seen.has(one)),
    [],
  );
});
