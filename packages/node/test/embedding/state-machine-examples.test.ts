import assert from "node:assert/strict";
import { test } from "node:test";
import { type ApplicationTypes, defineStateMachine, json } from "@quorate/client/lib";
import { z } from "zod";
import { testStateMachine } from "../../src/embedding/index.ts";
import jobsOf011 from "./earlier-examples/jobs.ts";
import ledgerOf011 from "./earlier-examples/ledger.ts";

async function example(name: string): Promise<ApplicationTypes> {
  const url = new URL(`../../../../docs/examples/${name}.ts`, import.meta.url);
  return ((await import(url.href)) as { default: ApplicationTypes }).default;
}

const ledger = await example("ledger");
const migration = await example("ledger-migration");
const earlierLedger: ApplicationTypes = ledgerOf011;
const jobs = await example("jobs");
const earlierJobs: ApplicationTypes = jobsOf011;
const seats = await example("seats");
const deadlines = await example("deadlines");
const MIGRATING_LEDGERS = { "ledger-migration.ts": migration, "0.11's ledger.ts": earlierLedger };
const LEDGERS = { "ledger.ts": ledger, ...MIGRATING_LEDGERS };
const START_MS = 1_800_000_000_000;

const keysUnder = (machine: { keys: ReadonlyMap<string, string> }, prefix: string) =>
  [...machine.keys].filter(([key]) => key.startsWith(prefix));
const timerIds = (machine: { timers: readonly { id: string }[] }) =>
  machine.timers.map(({ id }) => id);

for (const [file, definition] of Object.entries(LEDGERS)) {
  test(`${file}: transfers keep the balances and the index right, also to oneself`, async () => {
    const bank = testStateMachine(definition);
    for (let n = 0; n < 12; n++) await bank.apply("open", { name: `c/${n}`, amount: 10 * n });
    const pay = (from: string, to: string, amount: number) =>
      bank.apply("transfer", { from, to, amount });
    assert.equal(await pay("c/11", "c/11", 5), 110);
    assert.equal(await pay("c/11", "c/0", 105), 5);
    await assert.rejects(pay("c/1", "c/1", 11), { refusal: "noFunds" });
    await assert.rejects(pay("c/1", "nobody", 11), { refusal: "noAccount" });
    await assert.rejects(bank.apply("open", { name: "c/0", amount: 1 }), { refusal: "exists" });
    assert.deepEqual(await bank.query("largest"), [
      { name: "c/0", balance: 105 },
      ...[10, 9, 8, 7, 6, 5, 4, 3, 2].map((n) => ({ name: `c/${n}`, balance: 10 * n })),
    ]);
    assert.equal(await bank.query("balance", "nobody"), null);
    assert.equal(bank.keys.size, 24);
  });
}

for (const [file, definition] of Object.entries(LEDGERS)) {
  test(`${file}: a transfer's id is remembered for a day`, async () => {
    const bank = testStateMachine(definition);
    for (const name of ["ann", "bob"]) await bank.apply("open", { name, amount: 10 });
    const pay = () => bank.apply("transfer", { from: "ann", to: "bob", amount: 10, id: "r1" });
    assert.equal(await pay(), 0);
    bank.advance(86_399_999);
    assert.deepEqual([await pay(), await bank.query("balance", "bob")], [0, 20]);
    bank.advance(1_800_000);
    await assert.rejects(pay(), { refusal: "noFunds" });
  });
}

for (const [file, definition] of Object.entries(MIGRATING_LEDGERS)) {
  test(`${file}: serves the accounts of a ledger in the state, and moves them only when told to`, async () => {
    const accounts = new Map(Array.from({ length: 120 }, (_, n) => [`c${n}`, { balance: n }]));
    const bank = testStateMachine(defineStateMachine({ accounts })).upgrade(definition);
    const pay = () => bank.apply("transfer", { from: "c119", to: "c0", amount: 9 });
    assert.deepEqual(await bank.query("accounts"), accounts);
    assert.equal(await pay(), 110);
    await bank.apply("open", { name: "new", amount: 500 });
    await assert.rejects(bank.query("largest"), { refusal: "notMigrated" });
    assert.equal(bank.keys.size, 0);
    assert.equal(await bank.apply("migrate"), 71);
    assert.equal(await pay(), 101);
    await assert.rejects(bank.apply("open", { name: "c1", amount: 1 }), { refusal: "exists" });
    bank.advance(0);
    accounts.set("c0", { balance: 18 }).set("c119", { balance: 101 }).set("new", { balance: 500 });
    assert.deepEqual(await bank.query("accounts"), accounts);
    assert.deepEqual([bank.keys.size, bank.state, bank.timers], [242, { accounts: new Map() }, []]);
    assert.partialDeepStrictEqual(await bank.query("largest"), [{ name: "new" }, { name: "c118" }]);
  });
}

test("seats.ts: goes on with the keys and timers of a version that also had them in its state", async () => {
  const earlier = defineStateMachine({ holders: new Set<string>() }, { keyPrefixes: ["seats/"] })
    .command("release", Object, () => undefined)
    .command("hold", z.string(), ({ holders }, seat, { put, schedule, timeMs }) => {
      holders.add(seat);
      schedule(seat, timeMs + 1000, "release", { seat, user: "ann" });
      put(`seats/${seat}`, json({ status: "held", user: "ann" }));
    });
  const before = testStateMachine(earlier);
  for (const seat of ["A1", "A2"]) await before.apply("hold", seat);
  const hall = before.upgrade(seats);
  await assert.rejects(hall.apply("hold", { seat: "A1", user: "bob" }), { refusal: "taken" });
  await assert.rejects(hall.apply("buy", { seat: "A1", user: "bob" }), { refusal: "notHeld" });
  await hall.apply("buy", { seat: "A1", user: "ann" });
  await assert.rejects(hall.apply("release", { seat: "A1", user: "ann" }), { refusal: "notHeld" });
  hall.advance(1000);
  assert.deepEqual([...hall.keys], [["seats/A1", '{"status":"sold","user":"ann"}']]);
});

test("deadlines.ts: only an earlier deadline moves the timer, and none rings early", async () => {
  const clock = testStateMachine(deadlines, { timeMs: START_MS });
  const wakeAfter = async (id: string, afterMs: number) => {
    await clock.apply("add", { id, atMs: START_MS + afterMs });
    return clock.timers.map(({ atMs }) => atMs - START_MS);
  };
  assert.deepEqual(await wakeAfter("b", 200), [200]);
  assert.deepEqual(await wakeAfter("c", 300), [200]);
  assert.deepEqual(await wakeAfter("a/1", 100), [100]);
  await clock.apply("remove", { id: "b", atMs: START_MS + 200 });
  clock.advance(99);
  assert.deepEqual(keysUnder(clock, "rung/"), []);
  clock.advance(200);
  assert.deepEqual(keysUnder(clock, "rung/"), [["rung/a/1", "1"]]);
  clock.advance(1);
  assert.deepEqual(
    [keysUnder(clock, "rung/").length, clock.keys.size, timerIds(clock)],
    [2, 2, ["wake"]],
  );
});

test("deadlines.ts: a backlog rings once each, a batch at a time, and past one that fails", async () => {
  const clock = testStateMachine(deadlines, { timeMs: START_MS });
  for (let n = 0; n < 350; n++) await clock.apply("add", { id: `n${n}`, atMs: n });
  clock.put("rung/n3", "no number");
  assert.throws(() => clock.advance(0), /n3" failed/u);
  assert.equal(keysUnder(clock, "due/").length, 250);
  clock.advance(0);
  assert.partialDeepStrictEqual(clock.timers, [{ argument: "n3", failures: 1 }, { id: "wake" }]);
  assert.equal(keysUnder(clock, "rung/").filter(([, count]) => count === "1").length, 349);
  clock.delete("rung/n3");
  clock.advance(1000);
  assert.deepEqual(
    [[...clock.keys.values()].join(""), timerIds(clock)],
    ["1".repeat(350), ["wake"]],
  );
});

test("deadlines.ts: a test can run more deadlines at one time than timers may be set for now", async () => {
  const clock = testStateMachine(deadlines, { timeMs: START_MS });
  for (let n = 0; n < 10_300; n++) clock.put(`due/000${START_MS}/${n}`, "");
  await clock.apply("wake");
  clock.advance(0);
  assert.deepEqual([keysUnder(clock, "due/"), timerIds(clock)], [[], ["wake"]]);
});

test("ledger.ts: goes on with the accounts and the index that ledger-migration.ts has moved", async () => {
  const accounts = new Map([
    ["ann", { balance: 5 }],
    ["bob", { balance: 7 }],
  ]);
  const moving = testStateMachine(defineStateMachine({ accounts })).upgrade(migration);
  await moving.apply("migrate");
  const bank = moving.upgrade(ledger);
  assert.equal(await bank.apply("transfer", { from: "bob", to: "ann", amount: 3 }), 4);
  assert.deepEqual(await bank.query("largest"), [
    { name: "ann", balance: 8 },
    { name: "bob", balance: 4 },
  ]);
});

test("deadlines.ts: deadlines that a revert brings back ring without another command", async () => {
  const clock = testStateMachine(deadlines, { timeMs: START_MS });
  for (const afterMs of [1000, 90_000]) {
    await clock.apply("add", { id: `after ${afterMs}`, atMs: START_MS + afterMs });
  }
  const lost = keysUnder(clock, "due/");
  for (const [key] of lost) clock.delete(key);
  clock.advance(60_000);
  for (const [key, value] of lost) clock.put(key, value);
  clock.advance(10_000);
  assert.deepEqual(keysUnder(clock, "rung/"), [["rung/after 1000", "1"]]);
  clock.advance(20_000);
  assert.equal(keysUnder(clock, "rung/").length, 2);
});

test("seats.ts: a hold that a revert brings back without its timer still ends", async () => {
  const hall = testStateMachine(seats);
  await hall.apply("hold", { seat: "A1", user: "ann", forMs: 1000 });
  const held = hall.keys.get("seats/A1") ?? assert.fail();
  await hall.apply("release", { seat: "A1", user: "ann" });
  hall.put("seats/A1", held);
  hall.advance(999);
  await assert.rejects(hall.apply("hold", { seat: "A1", user: "bob" }), { refusal: "taken" });
  hall.advance(1);
  await assert.rejects(hall.apply("buy", { seat: "A1", user: "ann" }), { refusal: "notHeld" });
  await hall.apply("hold", { seat: "A1", user: "bob" });
});

for (const [file, definition] of Object.entries({
  "jobs.ts": jobs,
  "0.11's jobs.ts": earlierJobs,
})) {
  test(`${file}: a claim times out, retries back off, and the fifth failure is a dead letter`, async () => {
    const outbox = testStateMachine(definition);
    await outbox.apply("add", "mail");
    const { id } = (await outbox.apply("take", "ann")) as { id: string };
    outbox.advance(30_000);
    assert.equal(await outbox.apply("finish", "ann"), false);
    for (const [at, pauseMs] of [1000, 2000, 4000, 8000].entries()) {
      outbox.advance(pauseMs - 1);
      assert.equal(await outbox.apply("take", "bob"), undefined);
      outbox.advance(1);
      assert.deepEqual(await outbox.apply("take", "bob"), { id, body: "mail", failures: at + 1 });
      await outbox.apply("fail", { worker: "bob", error: "503" });
    }
    assert.deepEqual([...outbox.keys], [[`dead/${id}`, '{"body":"mail","error":"503"}']]);
    await outbox.apply("add", "call");
    await outbox.apply("take", "ann");
    await outbox.apply("finish", "ann");
    assert.deepEqual(
      [outbox.keys.size, outbox.timers, await outbox.query("next", "ann")],
      [1, [], null],
    );
    // JSON takes six bytes for each of these characters.
    await assert.rejects(outbox.apply("add", "\0".repeat(200_000)), { reason: "invalidCall" });
    await outbox.apply("add", "\0".repeat(100_000));
    for (let attempt = 0; attempt < 5; attempt++) {
      await outbox.apply("take", "ann");
      await outbox.apply("fail", { worker: "ann", error: "\0".repeat(200_000) });
      outbox.advance(8000);
    }
    assert.deepEqual([outbox.keys.size, outbox.timers], [2, []]);
  });
}

test("jobs.ts: jobs wait in order in keys, and a failed one wakes the waiting workers", async () => {
  const outbox = testStateMachine(jobs);
  const bodies = Array.from({ length: 20 }, (_, at) => `job ${at}`);
  for (const body of bodies) await outbox.apply("add", body);
  assert.equal(keysUnder(outbox, "queue/").length, 20);
  for (const body of bodies) {
    assert.partialDeepStrictEqual(await outbox.apply("take", body), { body });
  }
  await outbox.apply("fail", { worker: "job 3", error: "503" });
  assert.equal(await outbox.query("next", "idle"), null);
  outbox.advance(1000);
  assert.partialDeepStrictEqual(await outbox.query("next", "idle"), { body: "job 3", failures: 1 });
});

test("jobs.ts: a job that a revert brings back is taken again, although its claim is gone", async () => {
  const outbox = testStateMachine(jobs);
  const id = await outbox.apply("add", "mail");
  await outbox.apply("take", "ann");
  const claimed = keysUnder(outbox, "queue/");
  await outbox.apply("finish", "ann");
  for (const [key, value] of claimed) outbox.put(key, value);
  outbox.advance(60_000);
  assert.partialDeepStrictEqual(await outbox.apply("take", "bob"), { id });
});
