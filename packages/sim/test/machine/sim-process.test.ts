import assert from "node:assert/strict";
import { test } from "node:test";
import { SimProcess, SimScheduler } from "@quorate/sim";

function drain(scheduler: SimScheduler): void {
  while (scheduler.runNext());
}

test("SimScheduler: runs events in time order, and simultaneous events in scheduling order", () => {
  const scheduler = new SimScheduler();
  const ran: string[] = [];
  for (const [delayUs, name] of [
    [30, "c"],
    [10, "a"],
    [30, "d"],
    [20, "b"],
    [30, "e"],
  ] as const) {
    scheduler.schedule(delayUs, () => ran.push(`${name}@${scheduler.nowUs}`));
  }
  drain(scheduler);
  assert.deepEqual(ran, ["a@10", "b@20", "c@30", "d@30", "e@30"]);
});

test("SimScheduler: runs hundreds of events in time order and skips cancelled events", () => {
  const scheduler = new SimScheduler();
  const ran: number[] = [];
  for (let number = 0; number < 500; number++) {
    const delayUs = (number * 7919) % 101;
    const event = scheduler.schedule(delayUs, () => ran.push(delayUs));
    if (number % 10 === 0) event.cancel();
  }
  drain(scheduler);
  assert.equal(ran.length, 450);
  assert.deepEqual(
    ran,
    ran.toSorted((a, b) => a - b),
  );
});

test("SimProcess: a resumed process runs overdue timers, then messages, then deferred callbacks", () => {
  const scheduler = new SimScheduler();
  const ran: string[] = [];
  const process = new SimProcess(scheduler, 1, () => {});
  process.after(5, () => ran.push("timer"));
  scheduler.schedule(1_000, () => {
    process.deliver(() => ran.push("message before the timer was due"));
  });
  process.soon(() => ran.push("put off"));
  process.pause();
  scheduler.schedule(50_000, () => {
    assert.deepEqual(ran, []);
    process.resume();
  });
  drain(scheduler);
  assert.deepEqual(ran, ["timer", "message before the timer was due", "put off"]);
});

test("SimProcess: a killed process runs nothing, and a cancelled timer never fires", () => {
  const scheduler = new SimScheduler();
  const ran: string[] = [];
  const process = new SimProcess(scheduler, 1, () => {});
  process.after(1, () => ran.push("cancelled")).cancel();
  const late = process.after(1, () => ran.push("cancelled while paused"));
  process.pause();
  scheduler.schedule(2_000, () => {
    late.cancel();
    process.resume();
  });
  drain(scheduler);
  process.soon(() => ran.push("soon"));
  process.deliver(() => ran.push("message"));
  assert.deepEqual(ran, ["message"]);
  process.kill();
  drain(scheduler);
  process.deliver(() => ran.push("message to the dead"));
  assert.deepEqual(ran, ["message"]);
});

test("SimProcess: a fast clock reports more elapsed time and fires timers sooner", () => {
  const scheduler = new SimScheduler();
  const process = new SimProcess(scheduler, 2, () => {});
  let firedUs = 0;
  process.after(10, () => {
    firedUs = scheduler.nowUs;
  });
  drain(scheduler);
  assert.equal(firedUs, 5_000);
  assert.equal(process.nowMs(), 10);
});

test("SimProcess: within one event loop turn, incoming messages are handled before callbacks scheduled with soon()", () => {
  const scheduler = new SimScheduler();
  const ran: string[] = [];
  const process = new SimProcess(
    scheduler,
    1,
    () => {},
    () => 100,
  );
  const note = (name: string) => () => ran.push(`${name}@${scheduler.nowUs}`);
  process.deliver(() => process.soon(note("first")));
  scheduler.schedule(60, () => process.deliver(note("read")));
  scheduler.schedule(70, () => process.soon(note("second")));
  scheduler.schedule(150, () => process.soon(note("next turn")));
  drain(scheduler);
  assert.deepEqual(ran, ["read@60", "first@100", "second@100", "next turn@250"]);
});
