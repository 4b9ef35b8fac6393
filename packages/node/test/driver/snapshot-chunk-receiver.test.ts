import assert from "node:assert/strict";
import { test } from "node:test";
import type { InstallSnapshot } from "@quorate/wire";
import { configurationOf } from "@quorate/wire";
import type { SnapshotChunk } from "../../src/raft/index.ts";
import { SnapshotChunkReceiver } from "../../src/driver/snapshot-chunk-receiver.ts";
import { SimSnapshotFiles, SimSnapshotStore } from "../../../sim/src/disk/sim-snapshot-store.ts";

const TOTAL_BYTES = 300;

class IntakeFixture {
  readonly files = new SimSnapshotFiles();
  readonly calls: (() => void)[] = [];
  /** `n2 100`: n2 is told that the next piece starts at 100. */
  readonly answers: string[] = [];
  readonly received: string[] = [];
  isInstalled = true;
  isSound = true;
  hasRoom = true;
  readonly intake: SnapshotChunkReceiver = new SnapshotChunkReceiver({
    store: new SimSnapshotStore({
      files: this.files,
      current: () => ({ lastIncludedIndex: 0, lastIncludedTerm: 0 }),
      later: (done) => this.calls.push(done),
      isSound: () => this.isSound,
    }),
    onStored: ({ from }, nextOffset) => this.answers.push(`${from} ${nextOffset}`),
    onReceived: ({ from, message }) => {
      this.received.push(`${from} ${message.lastIncludedIndex}`);
      return this.isInstalled;
    },
    onDamaged: (from) => this.answers.push(`${from} sent rubbish`),
    stateMachine: {},
    diskSpace: {
      tryReceive: () => this.hasRoom,
      tryTake: assert.fail,
      ranOut: assert.fail,
      keepsTrailing: true,
      expectedSnapshotBytes: 0,
    },
    onRejected: (_from, _name, reason) => assert.fail(reason),
  });

  take(chunk: SnapshotChunk): void {
    this.intake.handleChunk(chunk);
  }

  /** Completes the disk operation in flight. */
  endCall(): void {
    const done = this.calls.shift();
    assert.ok(done !== undefined, "no call is under way");
    done();
  }

  endCalls(): void {
    while (this.calls.length > 0) this.endCall();
  }
}

function piece(offset: number, changes: Partial<InstallSnapshot> = {}, from = "n2"): SnapshotChunk {
  const message: InstallSnapshot = {
    type: "InstallSnapshot",
    term: 5,
    leaderId: from,
    lastIncludedIndex: 40,
    lastIncludedTerm: 4,
    configuration: configurationOf({ voters: ["n1", "n2", "n3"] }),
    configurationIndex: 0,
    snapshotId: "a",
    totalBytes: TOTAL_BYTES,
    offset,
    data: Buffer.alloc(100),
    done: offset === TOTAL_BYTES - 100,
    ...changes,
  };
  return { from, message };
}

test("SnapshotChunkReceiver: chunks are written in order, and each is acknowledged once stored", () => {
  const scene = new IntakeFixture();
  scene.take(piece(0));
  scene.take(piece(100));
  assert.deepEqual(scene.answers, []);
  scene.endCall();
  assert.deepEqual(scene.answers, ["n2 100"]);
  scene.take(piece(200));
  scene.endCalls();
  assert.deepEqual(scene.answers, ["n2 100", "n2 200", "n2 300"]);
  assert.deepEqual(scene.received, ["n2 40"]);
});

test("SnapshotChunkReceiver: a chunk at the wrong offset is answered with the expected offset", () => {
  const scene = new IntakeFixture();
  scene.take(piece(200));
  assert.deepEqual(scene.answers, ["n2 0"]);
  scene.take(piece(0));
  scene.endCalls();
  scene.take(piece(0));
  assert.deepEqual(scene.answers, ["n2 0", "n2 100", "n2 100"]);
  assert.equal(scene.calls.length, 0, "it is not written twice");
});

test("a snapshot transfer completes after one chunk if the follower already has the whole file", () => {
  const scene = new IntakeFixture();
  const file = scene.files.create(
    { lastIncludedIndex: 40, lastIncludedTerm: 4, snapshotId: "a" },
    TOTAL_BYTES,
  );
  file.pieces = [Buffer.alloc(TOTAL_BYTES)];
  file.sizeBytes = TOTAL_BYTES;
  file.storedBytes = TOTAL_BYTES;
  scene.take(piece(0));
  scene.endCalls();
  assert.deepEqual(scene.received, ["n2 40"]);
});

test("SnapshotChunkReceiver: no new transfer starts until the received snapshot is verified and installed", () => {
  const scene = new IntakeFixture();
  for (const offset of [0, 100, 200]) scene.take(piece(offset));
  for (let stored = 0; stored < 3; stored++) scene.endCall();
  scene.take(piece(TOTAL_BYTES, { data: Buffer.alloc(0), done: true }));
  assert.equal(scene.calls.length, 1, "only the finish");
  scene.endCalls();
  const newer = piece(0, { lastIncludedIndex: 50, snapshotId: "b" });
  scene.take(newer);
  assert.equal(scene.calls.length, 0);
  assert.equal(scene.files.count, 1);
  scene.intake.onInstalled();
  scene.take(newer);
  assert.equal(scene.calls.length, 1);
});

test("SnapshotChunkReceiver: a newer leader's snapshot cancels the current transfer, even during a chunk write", () => {
  const scene = new IntakeFixture();
  scene.take(piece(0));
  const other = { term: 6, snapshotId: "b" };
  scene.take(piece(0, other, "n3"));
  scene.endCall();
  assert.deepEqual(scene.answers, [], "what was written is of no use any more");
  assert.equal(scene.files.count, 0);
  scene.take(piece(100));
  assert.equal(scene.intake.progress?.from, "n2", "the core lets no earlier term through");
});

test("SnapshotChunkReceiver: a late chunk of an older snapshot from the same term is ignored", () => {
  const scene = new IntakeFixture();
  scene.take(piece(0, { lastIncludedIndex: 50, snapshotId: "b" }));
  scene.take(piece(0));
  scene.endCalls();
  assert.equal(scene.intake.progress?.index, 50);
  scene.take(piece(0, { lastIncludedIndex: 60, snapshotId: "c" }));
  scene.endCalls();
  assert.equal(scene.intake.progress?.index, 60);
});

test("SnapshotChunkReceiver: a corrupt snapshot is requested again from offset 0, and an obsolete snapshot is deleted", () => {
  const scene = new IntakeFixture();
  scene.isSound = false;
  for (const offset of [0, 100, 200]) scene.take(piece(offset));
  scene.endCalls();
  assert.deepEqual(scene.answers.slice(-2), ["n2 300", "n2 sent rubbish"]);
  scene.take(piece(TOTAL_BYTES, { data: Buffer.alloc(0), done: true }));
  assert.equal(
    scene.answers.at(-1),
    "n2 0",
    "the leader's next word is answered by where to begin",
  );
  scene.isSound = true;
  scene.isInstalled = false;
  for (const offset of [0, 100, 200]) scene.take(piece(offset));
  scene.endCalls();
  assert.equal(scene.files.count, 0);
  scene.take(piece(0));
  assert.notEqual(scene.intake.progress, null, "it is ready for another");
});

test("SnapshotChunkReceiver: a chunk whose offset, size and done flag are inconsistent is ignored", () => {
  const scene = new IntakeFixture();
  scene.take(piece(250));
  scene.take(piece(0, { done: true }));
  scene.take(piece(200, { done: false }));
  assert.equal(scene.intake.progress, null);
});

test("SnapshotChunkReceiver: a transfer is abandoned once the commit index reaches the snapshot's index", () => {
  const scene = new IntakeFixture();
  scene.take(piece(0));
  scene.intake.abandonIfCommitted(39);
  assert.notEqual(scene.intake.progress, null);
  scene.intake.abandonIfCommitted(40);
  assert.equal(scene.intake.progress, null);
  scene.endCalls();
  assert.equal(scene.files.count, 0);
});

test("SnapshotChunkReceiver: a snapshot is accepted only once it fits on the disk", () => {
  const scene = new IntakeFixture();
  for (const hasRoom of [false, true]) {
    scene.hasRoom = hasRoom;
    scene.take(piece(0));
    scene.endCalls();
    assert.deepEqual([scene.answers, scene.files.count], hasRoom ? [["n2 100"], 1] : [[], 0]);
  }
});

test("SnapshotChunkReceiver: discards a snapshot that becomes obsolete while it is being verified", () => {
  const scene = new IntakeFixture();
  for (const offset of [0, 100, 200]) {
    scene.take(piece(offset));
    scene.endCall();
  }
  scene.intake.abandonIfCommitted(40);
  scene.endCall();
  assert.deepEqual([scene.received, scene.files.count], [[], 0]);
});
