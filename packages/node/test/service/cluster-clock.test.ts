import assert from "node:assert/strict";
import { test } from "node:test";
import type { RaftMessage } from "@quorate/wire";
import { ClusterClock } from "../../src/service/writes/cluster-clock.ts";
import type { RaftView } from "../../src/raft/index.ts";
import { viewOf } from "../model/checkers/view-of.ts";
import { SimClock } from "../server/sim-clock.ts";

/** A follower that has just applied a command stamped at 50 s, and has one lease. */
class Member {
  readonly time = new SimClock();
  readonly store = { clusterTimeMs: 50_000, leaseCount: 1, expiringKeyCount: 0 };
  newestMs = 50_000;
  readonly clock: ClusterClock;
  #view = viewOf({ role: "follower", leaderId: "n2", commitIndex: 0, lastLogIndex: 0 });

  constructor({ isRestarted = false, messageDelayMs = 0 } = {}) {
    this.clock = new ClusterClock(
      () => this.time.nowMs(),
      this.store,
      () => this.newestMs,
      messageDelayMs,
    );
    if (isRestarted) this.#view = { ...this.#view, lastLogIndex: 5 };
    this.step({ commitIndex: 10, lastLogIndex: 10, lastLogTerm: 1, currentTerm: 1 });
    this.heartbeat();
  }

  step(change: Partial<RaftView>): void {
    const before = this.#view;
    this.#view = { ...before, ...change };
    this.clock.onStep(before, this.#view);
  }

  heartbeat(): void {
    this.clock.onMessage({ type: "AppendEntries", term: this.#view.currentTerm } as RaftMessage);
  }

  /** Another node takes over after `downMs` without a leader. */
  failOver(downMs: number): void {
    this.step({ leaderId: null });
    this.time.pass(downMs);
    const [currentTerm, index] = [this.#view.currentTerm + 1, this.#view.lastLogIndex + 1];
    this.step({ leaderId: "n2", currentTerm, lastLogIndex: index, commitIndex: index });
  }

  /** Hears nothing for `silenceMs`, and then gets an entry that was proposed `workedMs` into it. */
  receiveAfter(silenceMs: number, workedMs: number): void {
    this.time.pass(silenceMs);
    this.heartbeat();
    this.newestMs += workedMs;
    const index = this.#view.lastLogIndex + 1;
    this.step({ lastLogIndex: index, commitIndex: index });
  }

  /** Loses the leader, and wins the election 300 ms later. Returns the grace period. */
  succeed(): number {
    this.step({ leaderId: null });
    this.time.pass(300);
    this.store.clusterTimeMs = this.newestMs;
    return Math.max(0, this.newestMs - this.lead());
  }

  /** Wins the next term, and returns its first timestamp. */
  lead(): number {
    const currentTerm = this.#view.currentTerm + 1;
    const lastLogIndex = this.#view.lastLogIndex + 1;
    this.step({ role: "leader", leaderId: "n1", currentTerm, lastLogIndex });
    this.step({ commitIndex: lastLogIndex });
    this.clock.onApplied(currentTerm);
    return this.clock.stamp(currentTerm);
  }

  /** Time passes on an idle leader. */
  idle(durationMs: number): void {
    for (let passedMs = 0; passedMs < durationMs; passedMs += 250) {
      this.time.pass(250);
      this.step({});
    }
  }
}

// Rules: 49
test("ClusterClock: a new leader resumes the clock from the newest timestamp in its log, even if that entry is not yet applied", () => {
  const member = new Member();
  member.time.pass(900);
  member.heartbeat();
  member.newestMs = 50_800;
  member.step({ lastLogIndex: 11 });
  member.time.pass(300);
  assert.equal(member.lead(), 51_100);
  member.idle(60_000);
  assert.equal(member.clock.stamp(2), 111_100);
});

// Rules: 49
test("ClusterClock: overwriting the last log entries does not make the cluster time jump forward", () => {
  for (const lastLogIndex of [9, 10]) {
    const member = new Member();
    member.time.pass(900);
    member.heartbeat();
    member.step({ lastLogIndex, lastLogTerm: 2 });
    member.time.pass(300);
    assert.equal(member.lead(), 50_300, "a time that runs ahead ends leases early");
  }
});

// Rules: 49
test("ClusterClock: a leader whose clock lags issues timestamps at most 10 s behind the last applied entry's timestamp", () => {
  const member = new Member();
  member.lead();
  member.store.clusterTimeMs = 90_000;
  assert.equal(member.clock.stamp(2), 80_000);
});

test("ClusterClock: after an outage, leases get a grace period of twice the outage's length, up to 10 s", () => {
  for (const [downMs, stampMs] of [
    [700, 50_700],
    [1000, 48_000],
    [4000, 42_000],
    [600_000, 40_000],
  ] as const) {
    const member = new Member();
    member.step({ leaderId: null });
    member.time.pass(downMs);
    assert.equal(member.lead(), stampMs);
    assert.equal(member.clock.estimateTimeMs(), Math.max(50_000, stampMs));
  }
});

test("ClusterClock: the extra time that leases get after an outage does not add up over repeated outages", () => {
  const member = new Member();
  member.lead();
  for (let count = 0; count < 5; count++) {
    member.time.pass(6000);
    assert.equal(member.clock.stamp(2), 40_000);
    member.step({});
    member.idle(1000);
    assert.equal(member.clock.stamp(2), 41_000);
  }
});

test("ClusterClock: if the store has no leases, time spent without a leader is not added to the cluster time", () => {
  const member = new Member();
  member.store.leaseCount = 0;
  member.step({ leaderId: null });
  member.time.pass(100_000);
  assert.equal(member.lead(), 50_000);
});

test("ClusterClock: an outage is measured from the old leader's last message, not from the election", () => {
  const member = new Member();
  member.time.pass(400);
  member.heartbeat();
  member.time.pass(1400);
  member.step({ leaderId: null });
  member.time.pass(100);
  assert.equal(member.lead(), 50_000 - 2 * 1500);
});

test("ClusterClock: a leader that steps down late counts the outage from its last commit", () => {
  // After a restart, only an outage of over 5 s gets a grace period.
  for (const [stalledMs, graceMs] of [
    [5500, 10_000],
    [4500, 0],
  ] as const) {
    const member = new Member({ isRestarted: true });
    member.newestMs = member.store.clusterTimeMs = member.lead();
    member.step({ lastLogIndex: 12 });
    member.idle(1000);
    member.step({ lastLogIndex: 13 });
    member.idle(500);
    member.step({ role: "follower", leaderId: null });
    member.time.pass(stalledMs - 1500);
    assert.equal(Math.max(0, member.newestMs - member.lead()), graceMs);
  }
});

test("ClusterClock: a successor counts the outage from the last commit too, although it heard the leader later", () => {
  for (const [isCommitting, graceMs] of [
    [false, 10_000],
    [true, 0],
  ] as const) {
    const member = new Member({ isRestarted: true });
    for (const lastLogIndex of [11, 12, 13, 14]) {
      member.time.pass(500);
      member.heartbeat();
      member.step({ lastLogIndex, commitIndex: isCommitting ? lastLogIndex - 1 : 10 });
    }
    member.time.pass(3700);
    assert.equal(member.succeed(), graceMs);
  }
});

test("ClusterClock: late messages of a leader that has stepped down do not hide an outage", () => {
  for (const [workedMs, outageMs] of [
    [0, 4300],
    [200, 4300],
    [2000, 3050],
  ] as const) {
    const member = new Member();
    member.receiveAfter(4000, workedMs);
    assert.equal(member.succeed(), 2 * outageMs);
  }
});

test("ClusterClock: a follower's own isolation is no outage, even if the leader fails right after it", () => {
  const member = new Member();
  member.receiveAfter(8000, 7000);
  assert.equal(member.succeed(), 0);
});

test("ClusterClock: an outage is over once a leader keeps sending, or a new one is heard", () => {
  for (const isNewLeader of [false, true]) {
    const member = new Member();
    member.receiveAfter(4000, 0);
    if (isNewLeader) member.failOver(100);
    for (let count = 0; count < (isNewLeader ? 1 : 8); count++) member.receiveAfter(100, 100);
    assert.equal(member.succeed(), 0);
  }
});

test("ClusterClock: an outage counts from the last entry only if the leader's timestamp was overdue", () => {
  for (const [heartbeats, stampMs] of [
    [12, 50_000 + 1200 + 750],
    [13, 50_000 - 10_000],
  ] as const) {
    const member = new Member({ isRestarted: true });
    for (let count = 0; count < heartbeats; count++) {
      member.time.pass(100);
      member.heartbeat();
    }
    member.step({ leaderId: null });
    member.time.pass(4400);
    assert.equal(member.lead(), stampMs);
  }
});

test("ClusterClock: repeated failovers and restarts cannot extend leases forever", () => {
  for (const [isRestarted, failovers, stampMs] of [
    [false, 2, 48_000],
    [false, 3, 50_750],
    [true, 0, 50_750],
  ] as const) {
    const member = new Member({ isRestarted });
    for (let count = 0; count < failovers; count++) member.failOver(1000);
    member.step({ leaderId: null });
    member.time.pass(1000);
    assert.equal(member.lead(), stampMs);
  }
});

test("ClusterClock: time still advances if the leader stalls repeatedly", () => {
  const member = new Member();
  member.lead();
  const stamps = Array.from({ length: 5 }, () => {
    member.time.pass(2000);
    member.step({});
    return member.clock.stamp(2);
  });
  assert.deepEqual(stamps, [46_000, 46_000, 46_000, 46_750, 47_500]);
});

test("ClusterClock: the cluster time advances normally even when each commit takes over a second", () => {
  const member = new Member({ messageDelayMs: 500 });
  const beganMs = member.lead();
  for (let index = 12; index < 22; index++) {
    member.step({ lastLogIndex: index });
    member.time.pass(1100);
    member.step({ commitIndex: index });
  }
  assert.equal(member.clock.stamp(2), beganMs + 11_000);
});
