import assert from "node:assert/strict";
import { test } from "node:test";
import { SimProcess } from "../../../sim/src/machine/sim-process.ts";
import { SimScheduler } from "../../../sim/src/machine/sim-scheduler.ts";
import { TickSource } from "../../src/driver/tick-source.ts";
import { advance } from "./advance.ts";

interface Bench {
  readonly scheduler: SimScheduler;
  readonly process: SimProcess;
  readonly source: TickSource;
  /** Simulated milliseconds at which ticks came, and words that a test adds. */
  readonly log: (number | string)[];
  ticksUntilElection: number | null;
}

const INTERVAL_MS = 10;
const BURST_MAX_TICKS = 3;

function createBench(): Bench {
  const scheduler = new SimScheduler();
  const process = new SimProcess(scheduler, 1, () => {});
  const log: (number | string)[] = [];
  const bench: Bench = {
    scheduler,
    process,
    log,
    ticksUntilElection: null,
    source: new TickSource({
      clock: process,
      intervalMs: INTERVAL_MS,
      burstMaxTicks: BURST_MAX_TICKS,
      ticksUntilElection: () => bench.ticksUntilElection,
      tick: () => log.push(process.nowMs()),
    }),
  };
  return bench;
}

/** Advances simulated time by `forMs`. */
function run({ scheduler }: Bench, forMs: number): void {
  advance(scheduler, forMs * 1000);
}

test("TickSource: ticks at its interval and does not drift", () => {
  const bench = createBench();
  bench.source.start();
  run(bench, 45);
  assert.deepEqual(bench.log, [10, 20, 30, 40]);
});

test("TickSource: after a stall, queued messages are read before the overdue ticks", () => {
  const bench = createBench();
  bench.source.start();
  run(bench, 15);
  bench.process.pause();
  bench.scheduler.schedule(1_000, () => bench.process.deliver(() => bench.log.push("heartbeat")));
  run(bench, 20);
  bench.process.resume();
  run(bench, 1);
  assert.deepEqual(bench.log, [10, "heartbeat", 35, 35]);
  run(bench, 10);
  assert.deepEqual(bench.log.slice(4), [40], "the ticks go on in their old rhythm");
});

test("TickSource: after a long pause, only a bounded burst of the missed ticks is delivered", () => {
  const bench = createBench();
  bench.source.start();
  bench.process.pause();
  run(bench, 5_000);
  bench.process.resume();
  run(bench, 9);
  assert.deepEqual(bench.log, [5_000, 5_000, 5_000]);
  run(bench, 12);
  assert.deepEqual(bench.log.slice(BURST_MAX_TICKS), [5_010, 5_020]);
});

// Rules: 7
test("TickSource: lets the node read pending messages before a tick that would start an election", () => {
  const logs = [1, 2].map((ticksUntilElection) => {
    const bench = createBench();
    bench.source.start();
    bench.ticksUntilElection = ticksUntilElection;
    bench.process.pause();
    const hear = (): void => bench.process.deliver(() => bench.log.push("heartbeat"));
    bench.scheduler.schedule(10_001, hear);
    run(bench, 11);
    bench.process.resume();
    run(bench, 1);
    return bench.log.join(" ");
  });
  assert.deepEqual(logs, ["heartbeat 11", "11 heartbeat"]);
});

test("TickSource: delivers no tick after stop(), not even an overdue tick", () => {
  const bench = createBench();
  bench.source.start();
  bench.process.pause();
  run(bench, 100);
  bench.process.resume();
  bench.process.deliver(() => bench.source.stop());
  run(bench, 100);
  assert.deepEqual(bench.log, []);
});

/** A source whose receiver has six quiet ticks after each `hear`, as a follower has. */
function createIdleBench(): Bench & { readonly hear: () => void } {
  const bench = createBench();
  const { process, log } = bench;
  let quietTicks = 6;
  const source = new TickSource({
    clock: process,
    intervalMs: INTERVAL_MS,
    burstMaxTicks: BURST_MAX_TICKS,
    ticksUntilElection: () => null,
    tick: () => {
      quietTicks = Math.max(0, quietTicks - 1);
      log.push(process.nowMs());
    },
    quietTickHooks: {
      quietTicks: () => quietTicks,
      onSkipped: (count) => {
        quietTicks -= count;
        log.push(`${count} quiet`);
      },
    },
  });
  const hear = (): void => {
    source.wake();
    quietTicks = 6;
    log.push("heartbeat");
    process.soon(() => source.sleep());
  };
  source.start();
  return { ...bench, source, hear };
}

test("TickSource: an idle node catches up on skipped ticks as soon as it wakes", () => {
  const bench = createIdleBench();
  run(bench, 45);
  bench.hear();
  run(bench, 80);
  assert.deepEqual(bench.log, [10, "3 quiet", "heartbeat", "6 quiet", 110, 120]);
});

test("TickSource: when an idle node's process resumes after a long pause, only a few of the missed timer ticks are delivered", () => {
  const bench = createIdleBench();
  run(bench, 15);
  bench.process.pause();
  bench.process.deliver(bench.hear);
  run(bench, 1000);
  bench.process.resume();
  run(bench, 9);
  assert.deepEqual(bench.log, [10, "5 quiet", "heartbeat", 1015, 1015, 1015]);
});
