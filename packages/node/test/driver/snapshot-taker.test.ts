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

class Scene {
  readonly clock = new SimClock();
  readonly files = new SimSnapshotFiles();
  readonly machine = Object.assign(new TapeMachine(), {
    borrowedBytes: 0,
    grownBytes: 0,
    isFreeing: false,
  });
  readonly taken: number[] = [];
  readonly calls: (() => void)[] = [];
  awaitedBytes: number | null = null;
  snapshotBytes = 0;
  isOfUse = true;
  hasRoom = true;
  readonly taker: SnapshotTaker;

  constructor(logBytes = 1000) {
    this.taker = new SnapshotTaker({
      store: new SimSnapshotStore({
        files: this.files,
        current: () => ({ lastIncludedIndex: 0, lastIncludedTerm: 0 }),
        later: (done) => this.calls.push(done),
      }),
      stateMachine: this.machine,
      room: {
        tryTake: () => this.hasRoom,
        tryReceive: () => false,
        ranOut: assert.fail,
        keepsTrailing: true,
        expectedBytes: 0,
      },
      clock: this.clock,
      random: { below: (exclusiveMax) => exclusiveMax - 1 },
      logBytes,
      snapshotBytes: () => this.snapshotBytes,
      awaitedBytes: () => this.awaitedBytes,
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
    return this.taker.takingIndex;
  }

  apply(index: number, bytes: number): void {
    this.taker.applied({ index, term: 1, kind: "command", data: Buffer.alloc(bytes) });
    this.taker.appliedAll();
    this.taker.startIfDue();
  }

  /** Ends the disk's call, and lets the loop turn. */
  endCall(): void {
    const done = this.calls.shift();
    assert.ok(done !== undefined, "no call is under way");
    done();
    this.clock.pass(1);
  }
}

// Rules: 41
test("SnapshotTaker: one piece is on its way to the disk, and the end comes after all of them", () => {
  const scene = new Scene();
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

test("SnapshotTaker: what is applied meanwhile counts for the next one", () => {
  const scene = new Scene();
  scene.apply(7, 1000);
  scene.clock.pass(1);
  assert.equal(scene.takingAfter(8, 1000), 7);
  while (scene.calls.length > 0) scene.endCall();
  assert.deepEqual(scene.taken, [7]);
  scene.taker.startIfDue();
  assert.equal(scene.taker.takingIndex, 8);
});

test("SnapshotTaker: given up at any point it leaves no file and lets the state go", () => {
  for (let ended = 0; ended < 4; ended++) {
    const scene = new Scene();
    scene.apply(7, 1000);
    scene.clock.pass(1);
    for (let call = 0; call < ended; call++) scene.endCall();
    scene.taker.restart();
    assert.equal(scene.machine.isBeingRead, false);
    while (scene.calls.length > 0) scene.endCall();
    assert.deepEqual(scene.taken, []);
    assert.equal(scene.files.count, 0, `after ${ended} calls`);
    scene.taker.startIfDue();
    assert.equal(scene.taker.takingIndex, null, "a received state starts the count anew");
  }
});

test("SnapshotTaker: given up before its first piece it leaves no file", () => {
  const scene = new Scene();
  scene.apply(7, 1000);
  scene.taker.stop();
  scene.clock.pass(1);
  assert.equal(scene.files.count, 0);
  assert.equal(scene.calls.length, 0);
});

test("SnapshotTaker: a file that came too late is removed", () => {
  const scene = new Scene();
  scene.isOfUse = false;
  scene.apply(7, 1000);
  scene.clock.pass(1);
  while (scene.calls.length > 0) scene.endCall();
  assert.deepEqual(scene.taken, [7]);
  assert.equal(scene.files.count, 0);
});

test("SnapshotTaker: waits while one is sent, but not for ever", () => {
  const scene = new Scene();
  scene.awaitedBytes = 1;
  assert.equal(scene.takingAfter(7, 3000), null);
  assert.equal(scene.takingAfter(8, 1000), 8);
});

// Rules: 41
test("SnapshotTaker: a large one that is sent finds the log behind it still there (Raft §7)", () => {
  const scene = new Scene();
  scene.awaitedBytes = 10_000;
  assert.equal(scene.takingAfter(7, 9000), null);
  assert.equal(scene.takingAfter(8, 1000), 8);
});

// Rules: 41
test("SnapshotTaker: a large state is written again after a quarter of its size (Diss. §5.1.3)", () => {
  const scene = new Scene();
  scene.snapshotBytes = 40_000;
  assert.equal(scene.takingAfter(7, 9000), null);
  assert.equal(scene.takingAfter(8, 1000), 8);
});

test("SnapshotTaker: a small state waits for the whole of the log that it was allowed", () => {
  const scene = new Scene();
  scene.snapshotBytes = 3000;
  assert.equal(scene.takingAfter(7, 900), null);
  assert.equal(scene.takingAfter(8, 100), 8);
});

test("SnapshotTaker: what the state shares with the log counts once the state lets go of it", () => {
  const scene = new Scene();
  scene.machine.borrowedBytes = 5000;
  assert.equal(scene.takingAfter(1, 5000), null);
  scene.machine.borrowedBytes = 0;
  assert.equal(scene.takingAfter(2, 1), 2);
});

test("SnapshotTaker: a log of 16 times its limit is compacted, whatever the state shares", () => {
  const scene = new Scene();
  scene.machine.borrowedBytes = 15_000;
  assert.equal(scene.takingAfter(1, 15_000), null);
  scene.machine.borrowedBytes = 16_000;
  assert.equal(scene.takingAfter(2, 1000), 2);
});

test("SnapshotTaker: what the state shares takes nothing of a follower's time to catch up", () => {
  const scene = new Scene();
  scene.awaitedBytes = 1;
  scene.machine.borrowedBytes = 18_000;
  assert.equal(scene.takingAfter(1, 18_000), null);
  assert.equal(scene.takingAfter(2, 1000), 2);
});

test("SnapshotTaker: what the state has grown by counts once the state shrinks again", () => {
  const scene = new Scene(LIMIT);
  scene.machine.grownBytes = 2 * LIMIT;
  assert.equal(scene.takingAfter(1, 2 * LIMIT), null);
  scene.machine.grownBytes = LIMIT;
  assert.equal(scene.takingAfter(2, 1), 2);
});

test("SnapshotTaker: a log of 4 times its limit is compacted, however the state has grown", () => {
  const scene = new Scene(LIMIT);
  scene.machine.grownBytes = 4 * LIMIT - 100;
  assert.equal(scene.takingAfter(1, 4 * LIMIT - 100), null);
  scene.machine.grownBytes = 4 * LIMIT;
  assert.equal(scene.takingAfter(2, 100), 2);
});

test("SnapshotTaker: a limit that somebody has set holds, however the state has grown", () => {
  for (const limit of [LIMIT / 2, 2 * LIMIT]) {
    const scene = new Scene(limit);
    scene.machine.grownBytes = limit;
    scene.apply(1, limit);
    assert.equal(scene.taker.takingIndex, 1);
  }
});

test("SnapshotTaker: a value that is both shared and new is left out once", () => {
  const scene = new Scene(LIMIT);
  Object.assign(scene.machine, { borrowedBytes: LIMIT, grownBytes: LIMIT });
  assert.equal(scene.takingAfter(1, 2 * LIMIT), 1);
});

test("SnapshotTaker: waits while the state gives back memory", () => {
  const scene = new Scene();
  scene.machine.isFreeing = true;
  assert.equal(scene.takingAfter(1, 5000), null);
  scene.machine.isFreeing = false;
  scene.taker.startIfDue();
  assert.equal(scene.taker.takingIndex, 1);
});

test("SnapshotTaker: waits for that until the log is twice as long, each time", () => {
  const scene = new Scene();
  scene.machine.isFreeing = true;
  for (const [first, bytes] of [
    [1, 5000],
    [4, 20_000],
  ] as const) {
    scene.apply(first, bytes);
    scene.apply(first + 1, bytes - 100);
    assert.equal(scene.taker.takingIndex, null);
    scene.apply(first + 2, 100);
    assert.equal(scene.taker.takingIndex, first + 2);
    scene.clock.pass(1);
    while (scene.calls.length > 0) scene.endCall();
  }
});

test("SnapshotTaker: pieces grow while the log does, up to a limit", () => {
  const callsWith = (appliedBytes: number): number => {
    const scene = new Scene();
    scene.machine.tape = Buffer.alloc(2048 * 1024);
    scene.apply(7, 1000);
    scene.apply(8, appliedBytes);
    scene.clock.pass(1);
    let calls = 0;
    for (; scene.calls.length > 0; calls++) scene.endCall();
    return calls;
  };
  assert.deepEqual([callsWith(0), callsWith(1_000_000)], [16 + 1, 4 + 1]);
});

test("SnapshotTaker: after a large one, chance makes the next due up to a fifth sooner", () => {
  const scene = new Scene();
  scene.machine.tape = Buffer.alloc(64 * 1024 * 1024);
  scene.apply(7, 1000);
  scene.clock.pass(1);
  while (scene.calls.length > 0) scene.endCall();
  assert.equal(scene.takingAfter(8, 750), null);
  assert.equal(scene.takingAfter(9, 0), 9);
});

/** A snapshot that has written `pieces` of 128 KiB, one with each entry, and whose disk is busy with the next. */
function underLoad(pieces: number, gapMs: number): Scene {
  const scene = new Scene();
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

/** The disk is done after `silenceMs` without an entry. Says whether it gets the next piece. */
function goesOnAfter(scene: Scene, silenceMs: number): boolean {
  scene.clock.pass(silenceMs - 1);
  scene.endCall();
  return scene.calls.length === 1;
}

test("SnapshotTaker: a large one pauses when entries stay away for twice their usual gap", () => {
  assert.equal(goesOnAfter(underLoad(70, 5), 9), true);
  assert.equal(goesOnAfter(underLoad(70, 5), 11), false);
  assert.equal(goesOnAfter(underLoad(70, 20), 39), true, "that is this disk's pace");
  assert.equal(goesOnAfter(underLoad(50, 5), 11), true, "a small one is soon over");
});

test("SnapshotTaker: the next entry ends a pause, and one piece follows", () => {
  const scene = underLoad(70, 5);
  assert.equal(goesOnAfter(scene, 20), false);
  scene.apply(100, 0);
  scene.apply(101, 0);
  scene.clock.pass(1);
  assert.equal(scene.calls.length, 1);
  scene.clock.pass(100);
  assert.equal(scene.calls.length, 1);
});

test("SnapshotTaker: where the writes have ended, it goes on 60 ms after the last", () => {
  const scene = underLoad(70, 5);
  assert.equal(goesOnAfter(scene, 20), false);
  scene.clock.pass(38);
  assert.equal(scene.calls.length, 0);
  scene.clock.pass(2);
  while (scene.calls.length > 0) scene.endCall();
  assert.deepEqual(scene.taken, [1]);
});

test("SnapshotTaker: given up in a pause it leaves no file", () => {
  const scene = underLoad(70, 5);
  assert.equal(goesOnAfter(scene, 20), false);
  scene.taker.stop();
  scene.clock.pass(100);
  assert.deepEqual([scene.calls.length, scene.files.count], [0, 0]);
});

test("SnapshotTaker: an early snapshot needs new entries and room, and only one runs", () => {
  const scene = new Scene();
  const startEarly = (): unknown => [scene.taker.startEarly(), scene.taker.takingIndex];
  assert.deepEqual(startEarly(), [false, null]);
  scene.apply(7, 1);
  scene.hasRoom = false;
  assert.deepEqual(startEarly(), [true, null]);
  scene.hasRoom = true;
  assert.deepEqual(startEarly(), [true, 7]);
  scene.apply(8, 1);
  assert.deepEqual(startEarly(), [true, 7]);
});
