import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import type { SessionOperation } from "@quorate/wire";
import { RequestGenerator } from "../../../sim/src/requests/request-generator.ts";
import { SeededRandom } from "@quorate/wire/random";
import { releasedPrograms } from "@quorate/testkit/released-programs";
import type { KvCommand } from "../../src/kv/commands/kv-command.ts";
import type { KvResult } from "../../src/kv/commands/kv-result.ts";
import type * as Store from "../../src/kv/kv-state-machine.ts";
import { viewOfStore } from "./generated/generated-run.ts";
import { StoreUnderTest } from "./store-under-test.ts";

const RELEASED = releasedPrograms("179b542");
const ROUNDS = process.env["QUORATE_LONG_TESTS"] === "1" ? 300 : 20;

/** The wording of a refusal may differ, and an answer that no frame holds is not built any more. */
function assertSameResult(ours: KvResult, theirs: KvResult): void {
  if (ours.kind !== "refusal") assert.deepEqual(ours, theirs);
  else if (theirs.kind === "refusal") assert.equal(ours.refusal.code, theirs.refusal.code);
  else assert.match(ours.refusal.message ?? "", /does not fit|too large/u);
}

test(
  "store format version 2: transactions and their retries give the same results and hashes as release 179b542",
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
      const generator = new RequestGenerator(new SeededRandom(`seed ${round}`), {
        store: viewOfStore(ours.machine),
        keyCount: 8,
        limits: { valueBytes: round % 10 === 0 ? 500_000 : 4 },
      });
      for (let serial = 1; serial < 100; serial++) {
        const { transaction } = generator.oneOf(["Txn"]);
        const session = { sessionId: 1, serial, ackedBelow: serial };
        apply({ kind: "txn", transaction }, session);
        if (serial % 30 === 0) apply({ kind: "compact", revision: ours.machine.revision });
        if (serial % 3 === 0) apply({ kind: "txn", transaction }, session);
      }
    }
  },
);
