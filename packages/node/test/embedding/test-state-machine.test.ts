import assert from "node:assert/strict";
import { test } from "node:test";
import { defineStateMachine, type HandlerContext, RefusalError } from "@quorate/client/lib";
import { readReplyValue, stateMachineCodeOf } from "@quorate/wire";
import { z } from "zod";
import { testStateMachine } from "../../src/embedding/index.ts";

const indexOf = (_state: object, _input: undefined, { index }: HandlerContext): number => index;

const clock = defineStateMachine(
  { ticks: [] as number[], last: { atMs: 0 } },
  { keyPrefixes: ["clock/"] },
)
  .command("tick", z.number(), ({ ticks }, everyMs, { put, schedule, timeMs }) => {
    ticks.push(timeMs);
    put("clock/last", String(timeMs));
    schedule("tick", timeMs + everyMs, "tick", everyMs);
  })
  .command("note", z.object({ atMs: z.number() }), ({ ticks }, { atMs }) => ticks.push(atMs))
  .command("noteLater", ({ last }, _, { schedule, timeMs }) => {
    last.atMs = timeMs;
    schedule("note", timeMs + 10, "note", last);
    last.atMs = -1;
  })
  .command("bug", () => assert.fail("a bug"))
  .command("no", () => {
    throw new RefusalError("no");
  })
  .command("later", z.enum(["bug", "no"]), (_state, name, { schedule, timeMs }) => {
    if (timeMs < 0) {
      // @ts-expect-error The argument is checked.
      schedule("t", 0, "tick", "1");
      // @ts-expect-error Also if it is missing.
      schedule("t", 0, "tick");
      // @ts-expect-error So is the name.
      schedule("t", 0, "tock", 1);
      // @ts-expect-error A command that is declared later needs the type argument.
      schedule("t", 0, "index");
      schedule<"index">("t", 0, "index");
      // @ts-expect-error The name must agree with it.
      schedule<"index">("t", 0, "indx");
    }
    if (name === "bug") schedule(name, timeMs + 10, "bug");
    else schedule(name, timeMs + 10, "no");
  })
  .command("index", indexOf)
  .query("ticks", ({ ticks }) => (ticks.length > 0 ? ticks : null));

test("testStateMachine: advance runs each timer at its own time, and the keys follow", async () => {
  const app = testStateMachine(clock, { timeMs: 1000 });
  assert.equal(await app.query("ticks"), null);
  await app.apply("tick", 100);
  app.advance(299);
  assert.deepEqual(await app.query("ticks"), [1000, 1100, 1200]);
  app.advance(1);
  assert.deepEqual([app.timeMs, [...app.keys]], [1300, [["clock/last", "1300"]]]);
  assert.equal(await app.apply("index"), 5);
  assert.equal(testStateMachine(clock).keys.size, 0);
});

test("testStateMachine: a timer keeps its argument as it was when it was scheduled", async () => {
  const app = testStateMachine(clock, { timeMs: 7 });
  await app.apply("noteLater");
  app.advance(10);
  assert.deepEqual(await app.query("ticks"), [7]);
});

test("testStateMachine: errors are a client's, and that of a bug says where it is", async () => {
  const app = testStateMachine(clock);
  await assert.rejects(app.apply("no"), RefusalError);
  await assert.rejects(app.apply("tick", "1" as never), { reason: "invalidCall" });
  await assert.rejects(app.apply("bug"), {
    reason: "handlerFailed",
    stack: /Caused by: .*a bug\n.*test-state-machine\.test\.ts/u,
  });
  assert.throws(() => testStateMachine({}), /defineStateMachine/u);
  assert.throws(() => app.advance(-1), /number of ms/u);
});

test("testStateMachine: advance throws if a timer fails or never lets time pass, but not for a refusal", async () => {
  const app = testStateMachine(clock);
  await app.apply("later", "no");
  app.advance(10);
  await app.apply("later", "bug");
  assert.throws(() => app.advance(10), /timer "bug" failed.*a bug/u);
  await app.apply("tick", 0);
  assert.throws(() => app.advance(0), /never lets time pass/u);
});

test("slips that would pass silently are refused: options of delete, other options, and fractions", async () => {
  const sloppy = defineStateMachine({}, { keyPrefixes: ["k/"] }).command(
    "drop",
    (_state, _input, context) => Reflect.apply(context.delete, null, ["k/", { prefix: true }]),
  );
  const app = testStateMachine(sloppy);
  await assert.rejects(app.apply("drop"), { message: /delete takes one key/u });
  assert.throws(() => app.advance(0.5), /whole number/u);
  for (const options of [0, { time: 0 }]) {
    assert.throws(() => testStateMachine(sloppy, options as never), /only option/u);
  }
});

test("testStateMachine: upgrade runs a new version on a copy of the state, keys, timers and time", async () => {
  const old = testStateMachine(clock, { timeMs: 1000 });
  await old.apply("tick", 500);
  const lastIndex = await old.apply("index");
  const next = old.upgrade(
    defineStateMachine({ ticks: [-1], version: 2 })
      .command("tick", z.number(), ({ ticks }, everyMs) => ticks.push(-everyMs))
      .command("index", indexOf),
  );
  const timer = { id: "tick", atMs: 1500, command: "tick", argument: 500, failures: 0 };
  assert.deepEqual([next.timers, next.keys.get("clock/last")], [[timer], "1000"]);
  assert.deepEqual(next.state, { ticks: [1000], last: { atMs: 0 }, version: 2 });
  next.state.ticks.pop();
  next.advance(500);
  assert.deepEqual([next.state.ticks, next.timers], [[1000, -500], []]);
  assert.ok((await next.apply("index")) > lastIndex);
  assert.deepEqual([old.state.ticks, old.timers, old.timeMs], [[1000], [timer], 1000]);
  const forgetful = defineStateMachine({});
  assert.throws(() => old.upgrade(forgetful), /timer "tick" names the command tick/u);
  const stricter = defineStateMachine({}).command("tick", z.string(), () => undefined);
  assert.throws(() => old.upgrade(stricter), /timer "tick" would fail.*argument of tick/u);
  assert.equal(next.upgrade(forgetful).upgrade(clock).state.ticks.length, 2);
});

test("testStateMachine: commands and queries get the user that is set, and a timer gets its own", async () => {
  const definition = defineStateMachine({ users: [] as (string | null)[] })
    .command("note", ({ users }, _, { user }) => void users.push(user))
    .command("later", (_, __, { schedule }) => schedule("id", 0, "note"))
    .query("who", (_, __, { user }) => ({ user }));
  assert.deepEqual(await testStateMachine(definition).query("who"), { user: null });
  const machine = testStateMachine(definition, { user: "ann" });
  await machine.apply("note");
  machine.user = "bob";
  await machine.apply("note");
  await machine.apply("later");
  machine.advance(0);
  assert.deepEqual(machine.state.users, ["ann", "bob", "(timer)"]);
  assert.deepEqual(await machine.upgrade(definition).query("who"), { user: "bob" });
  assert.throws(() => Reflect.set(machine, "user", undefined), /needs a name/u);
});

test("a module that reads its user fails on a member whose release names none, and another does not", () => {
  const definition = defineStateMachine({})
    .command("refund", (_, __, { user }) => user)
    .command("other", (_, __, context) => Object.keys({ ...context }).length);
  const code = stateMachineCodeOf(definition()) ?? assert.fail();
  const run = (name: string): unknown => {
    const context = { timeMs: 1, get: () => undefined };
    return code.run("command", Buffer.from(name), (handler) => handler({}, context));
  };
  assert.match(String(readReplyValue(run("refund") as Uint8Array)), /upgrade every member/u);
  assert.equal(run("other"), 2);
});
