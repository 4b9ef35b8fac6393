import assert from "node:assert/strict";
import { test } from "node:test";
import {
  SNAPSHOT_LOG_DEFAULT_BYTES as LIMIT,
  SnapshotTaker,
} from "../../src/driver/snapshot-taker.ts";
import { SimSnapshotFiles, SimSnapshotStore } from "../../../sim/src/disk/sim-snapshot-store.ts";
import { SimClock } from "../server/sim-clock.ts";
import { TapeMachine } from "./snapshot-cluster.ts";

/** Larger than two pieces. */
const STATE_BYTES = 300 * 1024;

class TakerFixture {
  readonly clock = new SimClock();
  readonly files = new SimSnapshotFiles();
  readonly machine = Object.assign(new TapeMachine(), {
    borrowedBytes: 0,
    grownBytes: 0,
    bulkyBytes: 0,
    isFreeing: false,
  });
  readonly taken: number[] = [];
  readonly calls: (() => void)[] = [];
  awaitedBytes: number | null = null;
  snapshotBytes = 0;
  isOfUse = true;
  hasRoom = true;
  readonly taker: SnapshotTaker;

  constructor(triggerLogBytes = 1000, expectedSnapshotBytes = 0) {
    this.taker = new SnapshotTaker({
      store: new SimSnapshotStore({
        files: this.files,
        current: () => ({ lastIncludedIndex: 0, lastIncludedTerm: 0 }),
        later: (done) => this.calls.push(done),
      }),
      stateMachine: this.machine,
      diskSpace: {
        tryTake: () => this.hasRoom,
        tryReceive: () => false,
        ranOut: assert.fail,
        keepsTrailing: true,
        expectedSnapshotBytes,
      },
      clock: this.clock,
      random: { below: (exclusiveMax) => exclusiveMax - 1 },
      triggerLogBytes,
      latestSnapshotBytes: () => this.snapshotBytes,
      catchUpSnapshotBytes: () => this.awaitedBytes,
      onTaken: ({ lastIncludedIndex }) => {
        this.taken.push(lastIncludedIndex);
        return this.isOfUse;
      },
    });
    this.machine.tape = Buffer.alloc(STATE_BYTES, "a");
  }

  /** Applies an entry, and returns the index of the snapshot that is then being taken. */
  takingAfter(index: number, bytes: number): number | null {
    this.apply(index, bytes);
    return this.taker.inProgressIndex;
  }

  apply(index: number, bytes: number): void {
    this.taker.onEntryApplied({ index, term: 1, kind: "command", data: Buffer.alloc(bytes) });
    this.taker.onBatchApplied();
    this.taker.startIfDue();
  }

  /** Completes the disk operation in flight, and runs the event loop. */
  endCall(): void {
    const done = this.calls.shift();
    assert.ok(done !== undefined, "no call is under way");
    done();
    this.clock.pass(1);
  }
}

// Rules: 41
test("SnapshotTaker: writes one chunk at a time, and reports the snapshot only once the file is durable", () => {
  const scene = new TakerFixture();
  scene.apply(7, 999);
  scene.clock.pass(1);
  for (let call = 0; call < 3; call++) {
    assert.equal(scene.calls.length, 1);
    assert.equal(scene.machine.isBeingRead, true);
    scene.endCall();
  }
  assert.deepEqual(scene.taken, [], "the file is not durable yet");
  assert.equal(scene.machine.isBeingRead, false, "the state is let go as soon as it is read");
  scene.endCall();
  assert.deepEqual(scene.taken, [7]);
  assert.equal(scene.files.count, 1);
});

test("SnapshotTaker: entries applied while one snapshot is being written can trigger the next snapshot", () => {
  const scene = new TakerFixture();
  scene.apply(7, 1000);
  scene.clock.pass(1);
  assert.equal(scene.takingAfter(8, 1000), 7);
  while (scene.calls.length > 0) scene.endCall();
  assert.deepEqual(scene.taken, [7]);
  scene.taker.startIfDue();
  assert.equal(scene.taker.inProgressIndex, 8);
});

test("SnapshotTaker: aborting at any step deletes the file and releases the state machine", () => {
  for (let ended = 0; ended < 4; ended++) {
    const scene = new TakerFixture();
    scene.apply(7, 1000);
    scene.clock.pass(1);
    for (let call = 0; call < ended; call++) scene.endCall();
    scene.taker.reset();
    assert.equal(scene.machine.isBeingRead, false);
    while (scene.calls.length > 0) scene.endCall();
    assert.deepEqual(scene.taken, []);
    assert.equal(scene.files.count, 0, `after ${ended} calls`);
    scene.taker.startIfDue();
    assert.equal(scene.taker.inProgressIndex, null, "a received state starts the count anew");
  }
});

test("SnapshotTaker: stopping before the first chunk leaves no file", () => {
  const scene = new TakerFixture();
  scene.apply(7, 1000);
  scene.taker.stop();
  scene.clock.pass(1);
  assert.equal(scene.files.count, 0);
  assert.equal(scene.calls.length, 0);
});

test("SnapshotTaker: a snapshot that is obsolete when it completes is deleted", () => {
  const scene = new TakerFixture();
  scene.isOfUse = false;
  scene.apply(7, 1000);
  scene.clock.pass(1);
  while (scene.calls.length > 0) scene.endCall();
  assert.deepEqual(scene.taken, [7]);
  assert.equal(scene.files.count, 0);
});

test("SnapshotTaker: while a follower is receiving a snapshot, the next snapshot waits until the log reaches a size limit", () => {
  const scene = new TakerFixture();
  scene.awaitedBytes = 1;
  assert.equal(scene.takingAfter(7, 3000), null);
  assert.equal(scene.takingAfter(8, 1000), 8);
});

// Rules: 41
test("SnapshotTaker: sending a large snapshot raises the log size that triggers the next one (Raft §7)", () => {
  const scene = new TakerFixture();
  scene.awaitedBytes = 10_000;
  assert.equal(scene.takingAfter(7, 9000), null);
  assert.equal(scene.takingAfter(8, 1000), 8);
});

// Rules: 41
test("SnapshotTaker: when the state is large, a snapshot starts once the log reaches a quarter of the state's size (Diss. §5.1.3)", () => {
  const scene = new TakerFixture();
  scene.snapshotBytes = 40_000;
  assert.equal(scene.takingAfter(7, 9000), null);
  assert.equal(scene.takingAfter(8, 1000), 8);
});

test("SnapshotTaker: a small state is snapshotted only when the log reaches the configured limit", () => {
  const scene = new TakerFixture();
  scene.snapshotBytes = 3000;
  assert.equal(scene.takingAfter(7, 900), null);
  assert.equal(scene.takingAfter(8, 100), 8);
});

test("log bytes that the state machine still references do not count towards the snapshot threshold", () => {
  const scene = new TakerFixture();
  scene.machine.borrowedBytes = 5000;
  assert.equal(scene.takingAfter(1, 5000), null);
  scene.machine.borrowedBytes = 0;
  assert.equal(scene.takingAfter(2, 1), 2);
});

test("a log at 16 times its size limit triggers a snapshot, even if that would free no memory", () => {
  const scene = new TakerFixture();
  scene.machine.borrowedBytes = 15_000;
  assert.equal(scene.takingAfter(1, 15_000), null);
  scene.machine.borrowedBytes = 16_000;
  assert.equal(scene.takingAfter(2, 1000), 2);
});

test("a leader postpones its snapshot for a lagging follower while the log entries share memory with the store", () => {
  const scene = new TakerFixture();
  scene.awaitedBytes = 1;
  scene.machine.borrowedBytes = 18_000;
  assert.equal(scene.takingAfter(1, 18_000), null);
  assert.equal(scene.takingAfter(2, 1000), 2);
});

test("the log size that triggers a snapshot rises as the state machine's data grows, and falls again as the data shrinks", () => {
  const scene = new TakerFixture(LIMIT);
  scene.machine.grownBytes = 2 * LIMIT;
  assert.equal(scene.takingAfter(1, 2 * LIMIT), null);
  scene.machine.grownBytes = LIMIT;
  assert.equal(scene.takingAfter(2, 1), 2);
});

test("SnapshotTaker: a log at 4 times its limit is compacted, even while the state is growing", () => {
  const scene = new TakerFixture(LIMIT);
  scene.machine.grownBytes = 4 * LIMIT - 100;
  assert.equal(scene.takingAfter(1, 4 * LIMIT - 100), null);
  scene.machine.grownBytes = 4 * LIMIT;
  assert.equal(scene.takingAfter(2, 100), 2);
});

test("SnapshotTaker: growth through bulky values lets the log reach 8 times its limit", () => {
  for (const [bulky, due] of [
    [1, 5],
    [8, 8],
  ] as const) {
    const scene = new TakerFixture(LIMIT);
    Object.assign(scene.machine, { grownBytes: 8 * LIMIT, bulkyBytes: bulky * LIMIT });
    assert.equal(scene.takingAfter(1, due * LIMIT - 100), null);
    assert.equal(scene.takingAfter(2, 100), 2);
  }
});

test("SnapshotTaker: overwrites of bulky values do not postpone the snapshot", () => {
  const scene = new TakerFixture(LIMIT);
  scene.machine.bulkyBytes = LIMIT;
  assert.equal(scene.takingAfter(1, LIMIT), 1);
});

test("SnapshotTaker: the log may grow by a quarter of the snapshot in progress, even the first", () => {
  const scene = new TakerFixture(1000, 8 * LIMIT);
  scene.apply(1, 1000);
  assert.equal(scene.taker.logGrowth?.allowedSoFarBytes, 2 * LIMIT);
});

test("SnapshotTaker: a growing state machine does not postpone the snapshot when the user has set the log size limit", () => {
  for (const limit of [LIMIT / 2, 2 * LIMIT]) {
    const scene = new TakerFixture(limit);
    scene.machine.grownBytes = limit;
    scene.apply(1, limit);
    assert.equal(scene.taker.inProgressIndex, 1);
  }
});

test("snapshot threshold: a value that is both newly added and shared with the log is deducted from the log size only once", () => {
  const scene = new TakerFixture(LIMIT);
  Object.assign(scene.machine, { borrowedBytes: LIMIT, grownBytes: LIMIT });
  assert.equal(scene.takingAfter(1, 2 * LIMIT), 1);
});

test("SnapshotTaker: delays a snapshot while the state machine is freeing memory", () => {
  const scene = new TakerFixture();
  scene.machine.isFreeing = true;
  assert.equal(scene.takingAfter(1, 5000), null);
  scene.machine.isFreeing = false;
  scene.taker.startIfDue();
  assert.equal(scene.taker.inProgressIndex, 1);
});

test("a node postpones a snapshot while the state machine frees memory, until the log reaches twice the snapshot threshold", () => {
  const scene = new TakerFixture();
  scene.machine.isFreeing = true;
  for (const [first, bytes] of [
    [1, 5000],
    [4, 20_000],
  ] as const) {
    scene.apply(first, bytes);
    scene.apply(first + 1, bytes - 100);
    assert.equal(scene.taker.inProgressIndex, null);
    scene.apply(first + 2, 100);
    assert.equal(scene.taker.inProgressIndex, first + 2);
    scene.clock.pass(1);
    while (scene.calls.length > 0) scene.endCall();
  }
});

test("SnapshotTaker: the chunk size increases, up to a limit, when the log grows during a snapshot", () => {
  const callsWith = (appliedBytes: number): number => {
    const scene = new TakerFixture();
    scene.machine.tape = Buffer.alloc(2048 * 1024);
    scene.apply(7, 1000);
    scene.apply(8, appliedBytes);
    scene.clock.pass(1);
    let calls = 0;
    for (; scene.calls.length > 0; calls++) scene.endCall();
    return calls;
  };
  // Two calls read the file back.
  assert.deepEqual([callsWith(0), callsWith(1_000_000)], [16 + 2, 4 + 2]);
});

test("SnapshotTaker: after a large snapshot, the log size that triggers the next snapshot is randomly lowered by up to 20%", () => {
  const scene = new TakerFixture();
  scene.machine.tape = Buffer.alloc(64 * 1024 * 1024);
  scene.apply(7, 1000);
  scene.clock.pass(1);
  while (scene.calls.length > 0) scene.endCall();
  assert.equal(scene.takingAfter(8, 750), null);
  assert.equal(scene.takingAfter(9, 0), 9);
});

/** A snapshot that has written `pieces` of 128 KiB, one with each entry, and whose disk is busy with the next. */
function underLoad(pieces: number, gapMs: number): TakerFixture {
  const scene = new TakerFixture();
  scene.machine.tape = Buffer.alloc(16 * 1024 * 1024);
  scene.apply(1, 1000);
  scene.clock.pass(1);
  for (let piece = 0; piece < pieces; piece++) {
    scene.clock.pass(gapMs - 1);
    scene.apply(2 + piece, 0);
    scene.endCall();
  }
  assert.equal(scene.calls.length, 1);
  return scene;
}

/**
 * Completes the disk write after `silenceMs` without an entry. Returns whether the next chunk is
 * then written.
 */
function continuesAfter(scene: TakerFixture, silenceMs: number): boolean {
  scene.clock.pass(silenceMs - 1);
  scene.endCall();
  return scene.calls.length === 1;
}

test("when a commit takes more than twice as long as usual, the node pauses the disk writes of a large snapshot", () => {
  assert.equal(continuesAfter(underLoad(70, 5), 9), true);
  assert.equal(continuesAfter(underLoad(70, 5), 11), false);
  assert.equal(continuesAfter(underLoad(70, 20), 39), true, "that is this disk's pace");
  assert.equal(continuesAfter(underLoad(50, 5), 11), true, "a small one is soon over");
});

test("a node that paused writing a snapshot because commits stalled continues as soon as entries commit again", () => {
  const scene = underLoad(70, 5);
  assert.equal(continuesAfter(scene, 20), false);
  scene.apply(100, 0);
  scene.apply(101, 0);
  scene.clock.pass(1);
  assert.equal(scene.calls.length, 1);
  scene.clock.pass(100);
  assert.equal(scene.calls.length, 1);
});

test("SnapshotTaker: a paused snapshot resumes once no entry has been applied for 60 ms", () => {
  const scene = underLoad(70, 5);
  assert.equal(continuesAfter(scene, 20), false);
  scene.clock.pass(38);
  assert.equal(scene.calls.length, 0);
  scene.clock.pass(2);
  while (scene.calls.length > 0) scene.endCall();
  assert.deepEqual(scene.taken, [1]);
});

test("SnapshotTaker: stopping a paused snapshot leaves no file", () => {
  const scene = underLoad(70, 5);
  assert.equal(continuesAfter(scene, 20), false);
  scene.taker.stop();
  scene.clock.pass(100);
  assert.deepEqual([scene.calls.length, scene.files.count], [0, 0]);
});

test("startEarly() starts a snapshot only if there are new entries, the disk has room and no snapshot is running", () => {
  const scene = new TakerFixture();
  const startEarly = (): unknown => [scene.taker.startEarly(), scene.taker.inProgressIndex];
  assert.deepEqual(startEarly(), [false, null]);
  scene.apply(7, 1);
  scene.hasRoom = false;
  assert.deepEqual(startEarly(), [true, null]);
  scene.hasRoom = true;
  assert.deepEqual(startEarly(), [true, 7]);
  scene.apply(8, 1);
  assert.deepEqual(startEarly(), [true, 7]);
});
