import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { inflateRawSync } from "node:zlib";
import { defineStateMachine } from "@quorate/client/lib";
import {
  encodeTypedCall,
  packData,
  readReplyStatus,
  readReplyValue,
  unpackData,
} from "@quorate/wire";
import { hashModule } from "@quorate/wire/files";
import { until } from "../../../testkit/src/manual-time.ts";
import { temporaryFolder } from "../../../testkit/src/temporary-folder.ts";
import { claimApplication } from "../../src/embedding/application-claim.ts";
import { loadApplication } from "../../src/embedding/application-module.ts";
import { NO_EFFECTS } from "../../src/handlers/effects.ts";
import type { BatchResult } from "../../src/handlers/handler-runner.ts";
import { ThreadRunner } from "../../src/handlers/thread-runner.ts";
import { SimClock } from "../server/sim-clock.ts";

const MODULE = `
import { existsSync, writeFileSync } from "node:fs";
import { defineStateMachine } from "${new URL("../../../../dist/client.js", import.meta.url).href}";
export default defineStateMachine({ n: 1 })
  .query("n", (state) => state.n)
  .query("wait", String, (_, path) => { writeFileSync(path, ""); while (!existsSync(path + ".go")); return 2; })
  .query("buffer", (input) => input, (_, [path, mib]) => {
    const pause = (name) => { writeFileSync(name, ""); while (!existsSync(name + ".go")); };
    pause(path);
    const buffer = Buffer.alloc(mib * 2 ** 20, 1);
    pause(path + ".full");
    return buffer[0];
  })
  .query("exit", () => process.exit(3))
  .query("hoard", () => { for (let list; ; ) list = { list }; })
  .query("late", () => Boolean(Promise.reject("a late failure, as this test expects")))
  .query("assign", (keys) => keys, (_, keys) => {
    const groups = { list: [] };
    keys.slice(0, -1).reduce((at, key) => (at[key] ??= {}), groups)[keys.at(-1)] = true;
    return groups;
  });`;
const STATE = { image: packData([["n"], { n: 1 }]), effects: NO_EFFECTS };

async function start(t: TestContext) {
  const [path, clock] = [join(temporaryFolder(t), "app.mjs"), new SimClock()];
  writeFileSync(path, MODULE);
  const runner = new ThreadRunner(path, clock, 64 * 2 ** 20);
  // Neither the threads nor the simulated clock keep the process running.
  const keepAlive = setInterval(() => undefined, 1000);
  t.after(() => [runner.close(), clearInterval(keepAlive)]);
  await runner.start();
  const run = (name: string, input?: unknown, image: Uint8Array | null = STATE.image) =>
    new Promise<BatchResult>((resolve) => {
      const calls = [encodeTypedCall(name, input)];
      runner.run({ kind: "query", ...STATE, image, calls, timeoutMs: 1000 }, resolve);
    }).then((result) => {
      if (result.kind !== "ran") return result.kind === "interrupted" ? result.reason : result.kind;
      const [reply = assert.fail()] = result.results;
      return readReplyStatus(reply) === "ok" ? readReplyValue(reply) : "failed";
    });
  return { path, clock, runner, run };
}

test("handlers' thread: a call may take its time limit, and no more", async (t) => {
  const { path, clock, run } = await start(t);
  const slow = run("wait", `${path}.1`);
  await until("the slow call runs", () => existsSync(`${path}.1`));
  clock.pass(999);
  writeFileSync(`${path}.1.go`, "");
  assert.equal(await slow, 2);

  const [endless, next] = [run("wait", `${path}.2`), run("n", undefined, null)];
  await until("the endless call runs", () => existsSync(`${path}.2`));
  clock.pass(1100);
  assert.match(String(await endless), /within 1000 ms.*handler-timeout-ms/u);
  assert.deepEqual([await next, await run("n")], ["stateLost", 1]);
});

test("handlers' thread: an exit or a full heap fails one call, and a late exception none", async (t) => {
  const { run } = await start(t);
  assert.match(String(await run("exit")), /code 3/u);
  assert.match(String(await run("hoard")), /memory/u);
  assert.deepEqual([await run("late"), await run("n", undefined, null)], [true, 1]);
});

test("handlers' thread: no call is blamed for a module that does not load", async (t) => {
  const { path, run } = await start(t);
  for (const text of ["export default {", "process.exit(1)", "export default 1"]) {
    assert.match(String(await run("exit")), /code 3/u);
    writeFileSync(path, text);
    assert.equal(await run("n"), "notLoaded");
    writeFileSync(path, MODULE);
  }
  assert.equal(await run("n"), 1);
});

test("handlers' thread: a call's memory is also limited outside the heap", async (t) => {
  const { path, clock, run } = await start(t);
  const allocate = async (mib: number) => {
    const result = run("buffer", [`${path}.${mib}`, mib]);
    for (const pause of [`${path}.${mib}`, `${path}.${mib}.full`]) {
      await until("the call pauses", () => existsSync(pause));
      clock.pass(20);
      writeFileSync(`${pause}.go`, "");
    }
    return result;
  };
  assert.equal(await allocate(8), 1);
  assert.match(String(await allocate(256)), /grew by more than 64 MiB/u);
  assert.equal(await run("n"), 1);
});

test("handlers' thread: a caller's keys cannot change a built-in, but may have a built-in's name", async (t) => {
  const { run } = await start(t);
  for (const path of [
    "__proto__.code",
    "__proto__.toString",
    "constructor.keys",
    "valueOf.call",
    "list.constructor.prototype.push",
  ]) {
    assert.equal(await run("assign", path.split(".")), "failed", path);
  }
  assert.deepEqual(await run("assign", ["a", "toString"]), { list: [], a: { toString: true } });
  assert.ok(!Object.isFrozen(Object.prototype));
});

test("handlers' thread: an edit of the file affects neither running handlers nor compaction", async (t) => {
  const { path, runner, run } = await start(t);
  writeFileSync(path, "export default {");
  assert.equal(await run("n"), 1);
  const image = await new Promise((resolve) => runner.compact(STATE, resolve));
  assert.deepEqual(unpackData(image as Uint8Array), [["n"], { n: 1 }]);
});

test("handlers' thread: a state machine that cannot enter it is refused with the cause", async (t) => {
  await assert.rejects(claimApplication(defineStateMachine({})()), /settings: \{ app: /u);
  const path = join(temporaryFolder(t), "app.mjs");
  writeFileSync(path, `${MODULE}\nprocess.chdir(".");`);
  await assert.rejects(loadApplication(path), /handlers' thread: process.chdir/u);
});

test("handlers' thread: the module's hash is that of the files which the threads have loaded", async (t) => {
  const { path, runner, run } = await start(t);
  const first = createHash("sha256").update(MODULE).digest("hex").slice(0, 12);
  writeFileSync(path, `${MODULE}\n`);
  assert.equal(runner.moduleHash, first);
  await run("exit");
  await run("n");
  assert.deepEqual(new Set(runner.moduleHash.split("+")), new Set([first, hashModule(path)]));
});

test("handlers' thread: a listing needs no module, and takes turns with a compaction", async (t) => {
  const { path, runner } = await start(t);
  writeFileSync(path, "broken(");
  const job = { ...STATE, subject: "state", selector: "n", lastErrors: new Map() } as const;
  const ends: unknown[] = [];
  runner.list({ ...job, image: Uint8Array.of(1) }, (error) => ends.push(error instanceof Error));
  runner.compact(STATE, (image) => ends.push(unpackData(image as Uint8Array)));
  runner.list(job, (pages) => ends.push(String(inflateRawSync((pages as Uint8Array[])[0] ?? ""))));
  await until("all have ended", () => ends.length === 3);
  assert.deepEqual(ends, [true, [["n"], { n: 1 }], "1"]);
});
