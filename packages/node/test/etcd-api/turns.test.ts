import assert from "node:assert/strict";
import { test } from "node:test";
import { LoginDeadlines, type Stranger } from "../../src/api/etcd/transport/login-deadlines.ts";
import { type Job, type JobQueue, Turns } from "../../src/api/etcd/transport/turns.ts";
import { SimClock } from "../server/sim-clock.ts";

/** An event loop whose clock advances only by the work that is done. */
class Loop {
  readonly done: string[] = [];
  timeMs = 0;
  #soon: (() => void)[] = [];
  readonly #turns = new Turns(
    { nowMs: () => this.timeMs, soon: (fn) => this.#soon.push(fn), after: () => assert.fail() },
    10,
  );

  /** A connection has received `count` messages. */
  receive(name: string, count: number, costMs: number, queue: JobQueue = new Set()): void {
    let left = count;
    const job: Job = {
      resume: () => {
        for (; left > 0 && this.#turns.allows(job, queue); left--) {
          this.timeMs += costMs;
          this.done.push(name);
        }
      },
    };
    job.resume();
  }

  /** Runs until it is idle. Returns the longest iteration, in ms. */
  run(): number {
    let longestMs = 0;
    while (this.#soon.length > 0) {
      const startMs = this.timeMs;
      for (const fn of this.#soon.splice(0)) fn();
      longestMs = Math.max(longestMs, this.timeMs - startMs);
    }
    return longestMs;
  }
}

test("turns: a burst yields to the event loop, and all of it is served", () => {
  const loop = new Loop();
  loop.receive("burst", 1000, 1);
  assert.equal(loop.timeMs, 10);
  assert.ok(loop.run() <= 10);
  assert.equal(loop.done.length, 1000);
});

test("turns: a connection with many calls of costly messages gets no more turns than another", () => {
  const loop = new Loop();
  const queue: JobQueue = new Set();
  for (let call = 0; call < 100; call++) loop.receive("heavy", 5, 30, queue);
  loop.receive("light", 40, 0.25);
  assert.ok(loop.run() <= 40);
  assert.equal(loop.done.length, 540);
  assert.ok(loop.done.lastIndexOf("light") < 45);
});

test("turns: messages that take no measurable time are bounded by their number", () => {
  const loop = new Loop();
  loop.receive("tiny", 10_000, 0);
  assert.equal(loop.done.length, 512);
  loop.run();
  assert.equal(loop.done.length, 10_000);
});

function strangers(): {
  clock: SimClock;
  deadlines: LoginDeadlines;
  seen: string[];
  add: (name: string, source?: string) => Stranger;
} {
  const clock = new SimClock();
  const deadlines = new LoginDeadlines(clock);
  const seen: string[] = [];
  const add = (name: string, source = "host a"): Stranger => {
    const stranger: Stranger = {
      source,
      retire: () => seen.push(`${name} retires at ${clock.nowMs()}`),
      disconnect: () => {
        seen.push(`${name} closes at ${clock.nowMs()}`);
        deadlines.remove(stranger);
      },
    };
    deadlines.add(stranger);
    return stranger;
  };
  return { clock, deadlines, seen, add };
}

test("login deadline: a stranger is told to reconnect, and then closed unless it has logged in", () => {
  const { clock, deadlines, seen, add } = strangers();
  const [idle, late, early] = [add("idle"), add("late"), add("early")];
  clock.pass(9000);
  deadlines.remove(early);
  deadlines.add(idle);
  clock.pass(3000);
  deadlines.remove(late);
  clock.pass(60_000);
  assert.deepEqual(seen, [
    "idle retires at 10000",
    "late retires at 10000",
    "idle closes at 15000",
  ]);
});

test("login deadline: an old connection makes room for a new one, first from the same host", () => {
  const { clock, deadlines, seen, add } = strangers();
  add("other", "host b");
  add("own");
  assert.equal(deadlines.closeOldest("host a"), false);
  clock.pass(1000);
  add("new");
  while (deadlines.closeOldest("host a"));
  assert.deepEqual(seen, ["own closes at 1000", "other closes at 1000"]);
});
