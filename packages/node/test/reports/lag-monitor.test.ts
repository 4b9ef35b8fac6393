import assert from "node:assert/strict";
import { test } from "node:test";
import type { PeerView, RaftView } from "../../src/raft/index.ts";
import { SimClock } from "../server/sim-clock.ts";
import { testNode } from "../server/test-node.ts";

const STEP_MS = 100;

type ProgressSample = Partial<PeerView> &
  Pick<RaftView, "commitIndex"> & { readonly lastLogIndex?: number };

/** Steps a leader with one follower through `durationMs`, and returns the times at which it was lagging. */
function laggingTimes(durationMs: number, momentAt: (nowMs: number) => ProgressSample): number[] {
  const clock = new SimClock();
  const watch = testNode({ clock }).lag;
  const times: number[] = [];
  for (; clock.nowMs() <= durationMs; clock.pass(STEP_MS)) {
    const nowMs = clock.nowMs();
    const { commitIndex, lastLogIndex = commitIndex, ...facts } = momentAt(nowMs);
    const peer = { id: "n2", matchIndex: 0, state: "replicate", silentTicks: 0, ...facts };
    const view = {
      currentTerm: 1,
      commitIndex,
      lastLogIndex,
      peers: [peer],
    } as unknown as RaftView;
    watch.onStep(view, view);
    if (watch.isLagging("n2")) times.push(nowMs);
  }
  return times;
}

function everyStep(fromMs: number, toMs: number): number[] {
  return Array.from({ length: (toMs - fromMs) / STEP_MS + 1 }, (_, at) => fromMs + at * STEP_MS);
}

test("lag: a follower that is many entries but only 300 ms behind is not lagging", () => {
  const busy = (nowMs: number): ProgressSample => ({
    commitIndex: 100 * (nowMs + 300),
    matchIndex: 100 * nowMs,
  });
  assert.deepEqual(laggingTimes(30_000, busy), []);
});

test("lag: when a follower lacks a committed entry for over a second, it is reported as lagging until it catches up", () => {
  const times = laggingTimes(30_000, (nowMs) => ({
    commitIndex: nowMs < 15_000 ? 5 : 6,
    matchIndex: nowMs < 20_000 ? 5 : 6,
  }));
  assert.deepEqual(times, everyStep(16_100, 19_900));
});

test("lag: a follower that advances but stays seconds behind is continuously reported as lagging", () => {
  const times = laggingTimes(20_000, (nowMs) => ({ commitIndex: nowMs + 3000, matchIndex: nowMs }));
  assert.deepEqual(times, everyStep(1100, 20_000));
});

test("lag: a follower that lacks an uncommitted entry is lagging after ten seconds", () => {
  const times = laggingTimes(11_000, () => ({ commitIndex: 5, lastLogIndex: 6, matchIndex: 5 }));
  assert.deepEqual(times, everyStep(10_100, 11_000));
});

test("lag: even in an idle cluster, a follower counts as lagging if it is unresponsive or needs a snapshot", () => {
  const silent = (nowMs: number): ProgressSample => ({
    commitIndex: 5,
    matchIndex: 5,
    silentTicks: nowMs / 10,
  });
  assert.deepEqual(laggingTimes(1200, silent), [1100, 1200]);
  assert.deepEqual(
    laggingTimes(100, () => ({ commitIndex: 5, state: "snapshot" })),
    [0, 100],
  );
});
