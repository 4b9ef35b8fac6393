import assert from "node:assert/strict";
import { test } from "node:test";
import {
  LoginDeadlines,
  type UnauthenticatedConnection,
} from "../../src/api/etcd/transport/login-deadlines.ts";
import { OVERHEAD_LIMITS } from "../../src/api/etcd/transport/limits.ts";
import { OverheadMeter, OverheadPoller } from "../../src/api/etcd/transport/overhead-meter.ts";
import {
  type Job,
  type JobQueue,
  JobScheduler,
} from "../../src/api/etcd/transport/job-scheduler.ts";
import { SimClock } from "../server/sim-clock.ts";

/** An event loop whose clock advances only by the work that is done. */
class Loop {
  readonly done: string[] = [];
  timeMs = 0;
  #soon: (() => void)[] = [];
  readonly #turns = new JobScheduler(
    { nowMs: () => this.timeMs, soon: (fn) => this.#soon.push(fn), after: () => assert.fail() },
    10,
  );

  /** A connection has received `count` messages. */
  receive(name: string, count: number, costMs: number, queue: JobQueue = new Set()): void {
    let left = count;
    const job: Job = {
      resume: () => {
        for (; left > 0 && this.#turns.mayRunNow(job, queue); left--) {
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

test("request scheduling: a burst of messages yields to the event loop, and every message is processed", () => {
  const loop = new Loop();
  loop.receive("burst", 1000, 1);
  assert.equal(loop.timeMs, 10);
  assert.ok(loop.run() <= 10);
  assert.equal(loop.done.length, 1000);
});

test("request scheduling: a connection with many expensive calls does not starve another connection", () => {
  const loop = new Loop();
  const queue: JobQueue = new Set();
  for (let call = 0; call < 100; call++) loop.receive("heavy", 5, 30, queue);
  loop.receive("light", 40, 0.25);
  assert.ok(loop.run() <= 40);
  assert.equal(loop.done.length, 540);
  assert.ok(loop.done.lastIndexOf("light") < 45);
});

test("request scheduling: at most 512 messages run per event loop turn, even if they take no measurable time", () => {
  const loop = new Loop();
  loop.receive("tiny", 10_000, 0);
  assert.equal(loop.done.length, 512);
  loop.run();
  assert.equal(loop.done.length, 10_000);
});

function setUpDeadlines(room = Infinity): {
  clock: SimClock;
  deadlines: LoginDeadlines;
  seen: string[];
  add: (
    name: string,
    source?: string,
    activity?: UnauthenticatedConnection["activity"],
  ) => UnauthenticatedConnection;
} {
  const clock = new SimClock();
  const deadlines = new LoginDeadlines(clock);
  const seen: string[] = [];
  const admitted = new Set<UnauthenticatedConnection>();
  const add = (
    name: string,
    hostName = "host a",
    activity: UnauthenticatedConnection["activity"] = "idle",
  ): UnauthenticatedConnection => {
    const stranger: UnauthenticatedConnection = {
      hostName,
      activity,
      get isAdmitted() {
        return admitted.has(stranger);
      },
      tryAdmit: () => admitted.size < room && admitted.add(stranger).has(stranger),
      evict: () => stranger.disconnect(),
      requestReconnect: () => seen.push(`${name} retires at ${clock.nowMs()}`),
      disconnect: () => {
        seen.push(`${name} closes at ${clock.nowMs()}`);
        admitted.delete(stranger);
        deadlines.remove(stranger);
      },
    };
    deadlines.add(stranger);
    stranger.tryAdmit();
    return stranger;
  };
  return { clock, deadlines, seen, add };
}

test("a client that does not log in on time is first asked to reconnect, then disconnected", () => {
  const { clock, deadlines, seen, add } = setUpDeadlines();
  const [idle, late, early] = [add("idle"), add("late"), add("early")];
  add("hashed", "host a", "served");
  clock.pass(9000);
  deadlines.remove(early);
  deadlines.add(idle);
  clock.pass(3000);
  deadlines.remove(late);
  clock.pass(60_000);
  assert.deepEqual(seen, [
    "idle retires at 10000",
    "late retires at 10000",
    "hashed retires at 10000",
    "idle closes at 15000",
    "hashed closes at 60000",
  ]);
});

test("at the limit of unauthenticated connections, a new connection evicts the least active one", () => {
  const { clock, deadlines, seen, add } = setUpDeadlines(4);
  add("other", "host b");
  add("login", "host a", "served");
  add("stream", "host a", "open");
  add("unused");
  add("not admitted");
  const findRoom = (source?: string): boolean =>
    deadlines.admitOrEvictOthers(add("new", source, "served"));
  clock.pass(900);
  assert.equal(findRoom(), false);
  clock.pass(100);
  assert.deepEqual(
    [findRoom(), findRoom(), findRoom(), findRoom("host c")],
    [true, true, false, true],
  );
  assert.deepEqual(seen, [
    "unused closes at 1000",
    "stream closes at 1000",
    "other closes at 1000",
  ]);
});

test("flood detection: a connection's allowance for protocol overhead grows with elapsed time and transferred data", () => {
  const socket = { bytesRead: 0, bytesWritten: 0 };
  const overhead = new OverheadMeter(socket, 0);
  Object.assign(socket, { bytesRead: 10_000, bytesWritten: 1000 });
  overhead.recordBodyBytes(2000);
  assert.equal(overhead.measureExcessBytes(0), 7000);
  assert.equal(overhead.measureExcessBytes(1000), 3000);
  socket.bytesWritten += 1e9;
  assert.equal(overhead.measureExcessBytes(1000), -10 * 1024 * 1024);
  socket.bytesRead += 11 * 1024 * 1024;
  assert.equal(overhead.measureExcessBytes(1000), 1024 * 1024);
});

test("flood detection: a node closes a user's connections if together they send too much protocol overhead", () => {
  const clock = new SimClock();
  const poll = new OverheadPoller(clock, OVERHEAD_LIMITS.strangers);
  const closed: string[] = [];
  const open = (name: string, userName: string): ((mib: number, bodyMib?: number) => void) => {
    const socket = { bytesRead: 0, bytesWritten: 0 };
    const overheadMeter = new OverheadMeter(socket, clock.nowMs());
    const disconnect = (): void => {
      closed.push(name);
      poll.remove(connection);
    };
    const connection = { overheadMeter, userName, disconnect };
    poll.add(connection);
    return (mib, bodyMib = 0) => {
      overheadMeter.addCredit(OVERHEAD_LIMITS.creditMaxBytes);
      overheadMeter.recordBodyBytes(bodyMib * 2 ** 20);
      socket.bytesRead += (mib + bodyMib) * 2 ** 20;
    };
  };
  const [loud, modest, upload] = [open("loud", "a"), open("modest", "a"), open("upload", "a")];
  const other = open("other", "b");
  // Old bytes lapse, and bodies do not count.
  for (let round = 0; round < 3; round += 1) {
    loud(8);
    modest(1.5);
    upload(0, 100);
    clock.pass(5000);
  }
  // The bytes of several polls add up.
  for (const expected of [[], ["modest", "loud"]]) {
    loud(4);
    modest(1.5);
    other(4.5);
    clock.pass(OVERHEAD_LIMITS.strangers.pollMs);
    assert.deepEqual(closed, expected);
  }
});
