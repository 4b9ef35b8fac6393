import assert from "node:assert/strict";
import { test } from "node:test";
import { Coverage, simulate, SimSnapshotStore, SimStorage } from "@quorate/sim";
import type { PersistBatch } from "@quorate/node/internal/raft/index";
import { assertInvariantIn, firstFailure } from "../first-failure.ts";

/** With a disk that can lose writes, nearly each of these seeds loses some. */
const CANARY_SEEDS = 30;

/** Gives a storage with a seeded bug access to its disk and process. */
class SeededStorage extends SimStorage {
  protected readonly given: ConstructorParameters<typeof SimStorage>[0];

  constructor(...[context]: ConstructorParameters<typeof SimStorage>) {
    super(context);
    this.given = context;
  }
}

test("seeded bug: storage that silently drops writes on a full disk is caught (Figure 2)", async () => {
  class ForgetfulStorage extends SeededStorage {
    override persist(batch: PersistBatch, done: () => void): void {
      if (this.given.disk.trouble.isFull) this.given.process.soon(done);
      else super.persist(batch, done);
    }
  }
  const failure = await firstFailure(
    { createStorage: (context) => new ForgetfulStorage(context) },
    ({ faults }) => faults.has("diskFull"),
  );
  assertInvariantIn(failure, ["Durability Before Promise", "Committed On Quorum"]);
});

test("seeded bug: a storage that swallows a failed sync is caught (Figure 2)", async () => {
  class SwallowingStorage extends SeededStorage {
    override persist(batch: PersistBatch, done: () => void): void {
      const { disk, process } = this.given;
      if (!disk.trouble.failsNextSync) {
        super.persist(batch, done);
        return;
      }
      disk.trouble.failsNextSync = false;
      process.soon(done);
    }
  }
  const failure = await firstFailure(
    { createStorage: (context) => new SwallowingStorage(context) },
    ({ faults }) => faults.has("syncFailure"),
  );
  assertInvariantIn(failure, ["Durability Before Promise", "Committed On Quorum"]);
});

test("seeded bug: the simulator catches a node that installs a partly written snapshot without verification (§7)", async () => {
  const failure = await firstFailure(
    { createSnapshots: (options) => new SimSnapshotStore({ ...options, isSound: () => true }) },
    ({ faults, snapshots, streamFaults, membershipChangeGapMeanUs }) =>
      streamFaults === null &&
      faults.has("tornWrite") &&
      (faults.has("crash") || faults.has("powerCut")) &&
      snapshots.pieceMaxBytes <= 300 &&
      snapshots.logBytes <= 2000 &&
      membershipChangeGapMeanUs !== null,
  );
  assertInvariantIn(failure, ["Snapshot Equals Replay"]);
});

test("seeded bug: the coverage report shows a gap if simulated crashes never lose a write", async () => {
  class EternalStorage extends SeededStorage {
    override persist(batch: PersistBatch, done: () => void): void {
      const { disk, process } = this.given;
      disk.write(batch);
      disk.sync(disk.unsyncedBatches);
      process.soon(done);
    }
  }
  const coverage = new Coverage();
  for (let seed = 1; seed <= CANARY_SEEDS; seed++) {
    const result = await simulate(seed, {
      parts: { createStorage: (context) => new EternalStorage(context) },
      overrides: { without: ["diskStall"] },
    });
    assert.equal(result.failure, null);
    coverage.merge(result.coverage);
  }
  const missing = coverage.missing();
  assert.ok(!missing.includes("crashes"));
  assert.ok(missing.includes("crashesThatLostWrites"), `missing: ${missing.join(", ")}`);
  assert.ok(missing.includes("tornWrites"));
});

test("seeded bug: the simulator catches a wiped server that rejoins under its old name (Diss. §3.8)", async () => {
  const failure = await firstFailure(
    { admitsWiped: true },
    ({ faults, configuration }) => faults.has("wipe") && configuration.voters.length === 3,
  );
  assertInvariantIn(failure, [
    "Committed Immutable",
    "Committed On Quorum",
    "Leader Completeness",
    "One Vote Per Term",
    "Replication Belief",
    "Election Safety",
  ]);
});
