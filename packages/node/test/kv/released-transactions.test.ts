import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import type { KeyRange, Operation, SessionOperation, Transaction } from "@quorate/wire";
import { SeededRandom } from "@quorate/wire/random";
import type { KvCommand } from "../../src/kv/commands/kv-command.ts";
import type { KvResult } from "../../src/kv/commands/kv-result.ts";
import type * as Store from "../../src/kv/kv-state-machine.ts";
import { filled, isAbsent, NO_BYTES, put, read, remove, times } from "../limits/operations.ts";
import { releasedPrograms } from "../released/released-programs.ts";
import { StoreUnderTest } from "./store-under-test.ts";

const RELEASED = releasedPrograms("179b542");
const ROUNDS = process.env["QUORATE_LONG_TESTS"] === "1" ? 300 : 20;

/** Transactions over eight keys, whose steps keep meeting each other's writes. */
class RandomTransactions {
  readonly #random: SeededRandom;
  readonly #valueMaxBytes: number;

  constructor(seed: number, valueMaxBytes: number) {
    this.#random = new SeededRandom(`transactions ${seed}`);
    this.#valueMaxBytes = valueMaxBytes;
  }

  next(revision: number, depth = 0): Transaction {
    const some = <T>(max: number, make: () => T): T[] => times(this.#random.below(max), make);
    return {
      compare: some(2, () => isAbsent(this.#key())),
      success: some(7, () => this.#operation(revision, depth)),
      failure: some(5, () => this.#operation(revision, depth)),
    };
  }

  #operation(revision: number, depth: number): Operation {
    const random = this.#random;
    const oneIn = (count: number): boolean => random.below(count) === 0;
    if (depth < 2 && oneIn(6)) return { kind: "txn", ...this.next(revision, depth + 1) };
    if (oneIn(12)) return remove(this.#range(), oneIn(2));
    if (oneIn(3)) {
      const [ignoreValue, ignoreLease, prevKv] = [oneIn(5), oneIn(5), oneIn(2)];
      const value = ignoreValue ? NO_BYTES : filled(random.below(this.#valueMaxBytes));
      const lease = ignoreLease || oneIn(2) ? null : "1";
      return put(this.#key(), value, { ignoreValue, ignoreLease, prevKv, lease });
    }
    return read(this.#range(), {
      limit: random.below(4),
      sortOrder: random.pick(["none", "ascend", "descend"] as const),
      sortTarget: random.pick(["key", "version", "create", "mod", "value"] as const),
      keysOnly: oneIn(4),
      countOnly: oneIn(6),
      revision: oneIn(5) ? random.below(revision + 1) : 0,
      minModRevision: oneIn(5) ? random.below(revision + 2) : 0,
    });
  }

  #key(): Uint8Array {
    return Uint8Array.of(97 + this.#random.below(8));
  }

  #range(): KeyRange {
    return {
      key: this.#key(),
      rangeEnd: this.#random.pick([NO_BYTES, Uint8Array.of(0), this.#key()]),
    };
  }
}

/** The wording of a refusal may differ, and an answer that no frame holds is not built any more. */
function assertSameResult(ours: KvResult, theirs: KvResult): void {
  if (ours.kind !== "refusal") assert.deepEqual(ours, theirs);
  else if (theirs.kind === "refusal") assert.equal(ours.refusal.code, theirs.refusal.code);
  else assert.match(ours.refusal.message ?? "", /does not fit|too large/u);
}

test(
  "store level 2: transactions and their repeats do exactly what they do in release 179b542",
  { skip: typeof RELEASED === "string" && RELEASED },
  async () => {
    assert.ok(typeof RELEASED !== "string");
    const path = join(RELEASED.quorated, "../../dist/kv/kv-state-machine.js");
    const { KvStateMachine } = (await import(path)) as typeof Store;
    for (let round = 0; round < ROUNDS; round++) {
      const ours = new StoreUnderTest();
      const theirs = new StoreUnderTest(new KvStateMachine());
      const apply = (command: KvCommand, session: SessionOperation | null = null): void => {
        assertSameResult(ours.apply(command, { session }), theirs.apply(command, { session }));
        assert.equal(ours.machine.stateHash(), theirs.machine.stateHash(), `round ${round}`);
      };
      apply({ kind: "openSession", ttlMs: 60_000 });
      apply({ kind: "upgrade", level: 2 });
      apply({ kind: "leaseGrant", leaseId: "1", ttlMs: 60_000 });
      const transactions = new RandomTransactions(round, round % 10 === 0 ? 500_000 : 4);
      for (let serial = 1; serial < 100; serial++) {
        const transaction = transactions.next(ours.machine.revision);
        const session = { sessionId: 1, serial, ackedBelow: serial };
        apply({ kind: "txn", transaction }, session);
        if (serial % 30 === 0) apply({ kind: "compact", revision: ours.machine.revision });
        if (serial % 3 === 0) apply({ kind: "txn", transaction }, session);
      }
    }
  },
);
