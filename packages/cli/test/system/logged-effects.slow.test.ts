import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { until } from "@quorate/testkit/eventually";
import { inspectDirectory } from "../../../node/src/inspection/inspect-directory.ts";
import { LocalQuorate } from "./local-quorate.ts";

const LONG_TIMEOUT = ["--timeout", "60s"];

const LIBRARY = new URL("../../../../dist/client.js", import.meta.url).href;

function writeCounter({ stateHome }: LocalQuorate, define: string): string {
  const path = join(stateHome, `${define}.mjs`);
  const source = `import { ${define} } from "${LIBRARY}";
    export default ${define}({ n: 0 }).command("add", (state) => ++state.n);`;
  writeFileSync(path, source);
  return path;
}

/** The counter behind the interface of bytes. Its log is that of `defineApplication`. */
function writeCallLogger(quorate: LocalQuorate): string {
  const path = join(quorate.stateHome, "calls.mjs");
  const source = `import counter from ${JSON.stringify(writeCounter(quorate, "defineStateMachine"))};
    const typed = counter();
    export default Object.fromEntries(["apply", "save", "load", "hash"].map((one) => [one, typed[one].bind(typed)]));`;
  writeFileSync(path, source);
  return path;
}

async function add(quorate: LocalQuorate): Promise<number> {
  return Number(await quorate.succeed("apply", "add", ...LONG_TIMEOUT));
}

async function stateMachineOf(quorate: LocalQuorate): Promise<{ log: string }> {
  return JSON.parse((await quorate.run(["status", "-o", "json"])).stdout).stateMachine;
}

/** Stops the cluster, and rebuilds n1's state without the module. */
async function assertVerifiesOffline(quorate: LocalQuorate): Promise<void> {
  await quorate.succeed("down");
  const { verdict, facts } = await inspectDirectory({
    directory: join(quorate.nodeDirectory("n1"), "data"),
    scratchDirectory: mkdtempSync(join(quorate.stateHome, "scratch-")),
    verifiesContent: true,
    onProgress: () => undefined,
  });
  assert.equal(verdict, "intact");
  assert.match(JSON.stringify(facts), /"hasApplication":true.*"stateHash":"\w{16}"/u);
}

test("status follows the move to effects, after which the cluster can be recovered, but not moved back", async (t) => {
  const quorate = await LocalQuorate.prepare(t, 2);
  const oldModule = writeCounter(quorate, "defineApplication");
  await quorate.up("-n", "2", "--app", writeCallLogger(quorate));
  assert.equal(await add(quorate), 1);
  const refusal = await quorate.runApart(["archive", join(quorate.stateHome, "archive")]);
  assert.match(refusal.stderr, /cannot be archived[^]*defineStateMachine/u);

  await quorate.succeed("up", "--app", writeCounter(quorate, "defineStateMachine"));
  await quorate.succeed("restart", "n1");
  assert.match(
    (await quorate.run(["status"])).stderr,
    /must not be edited.*waits for n2 to restart/u,
  );
  await quorate.succeed("stop", "n2");
  assert.deepEqual(await stateMachineOf(quorate), { log: "moving", waitsFor: ["n2 to be up"] });
  await quorate.succeed("up");
  await until("effects", async () => /may be edited/u.test((await quorate.run(["status"])).stderr));
  assert.equal(await add(quorate), 2);
  assert.match((await quorate.run(["status"])).stderr, /Its state takes \S+ KiB of at most/u);

  await quorate.succeed("kill", "n2");
  const plan = /(?<=--apply )\w+/u.exec(await quorate.succeed("recover"))?.[0] ?? "";
  await quorate.succeed("recover", "--apply", plan, "--lost", "n2");
  assert.equal(await add(quorate), 3);

  const backup = join(quorate.stateHome, "counter.snap");
  await quorate.succeed("snapshot", "save", backup);
  const restore = ["up", "-n", "1", "--fresh", "-y", "--from", backup];
  const { stderr } = await quorate.fail(2, ...restore, "--app", oldModule);
  assert.match(stderr, /change the word defineApplication to defineStateMachine/u);
  await quorate.succeed(...restore, "--app", writeCounter(quorate, "defineStateMachine"));
  assert.equal(await add(quorate), 4);
  await assertVerifiesOffline(quorate);
});

/** Each command also writes its number to a key, and sets a timer for tomorrow. */
function writeCounterWithKeys({ stateHome }: LocalQuorate): string {
  const path = join(stateHome, "keys.mjs");
  const source = `import { defineStateMachine } from "${LIBRARY}";
    export default defineStateMachine({ n: 0 }, { keyPrefixes: ["n"] }).command("add", (state, _, { put, schedule, timeMs }) => {
      put("n", String(++state.n));
      schedule(String(state.n), timeMs + 86_400_000, "add");
      return state.n;
    });`;
  writeFileSync(path, source);
  return path;
}

/** The next command shows the state. */
async function assertRestoredCount(quorate: LocalQuorate, count: number): Promise<void> {
  assert.equal(Number(await quorate.succeed("get", "n", ...LONG_TIMEOUT)), count);
  assert.equal(await add(quorate), count + 1);
  assert.match(
    (await quorate.run(["status"])).stderr,
    new RegExp(`It has ${count + 1} timers`, "u"),
  );
}

test("state, keys and timers are restored together, from an archive to a time between two commands, and from a backup", async (t) => {
  const quorate = await LocalQuorate.prepare(t, 1);
  const archive = join(quorate.stateHome, "archive");
  await quorate.up("-n", "1", "--app", writeCounterWithKeys(quorate));
  const archiver = quorate.spawn(["archive", archive, ...LONG_TIMEOUT]);
  t.after(() => archiver.kill("SIGKILL"));
  const untilArchived = async (): Promise<string> => {
    const now = new Date().toISOString();
    await until("the archive to reach the present", async () => {
      await quorate.succeed("lease", "grant", "1h");
      const { code, stdout } = await quorate.run(["snapshot", "status", archive, "-o", "json"]);
      return code === 0 && JSON.parse(stdout).histories[0].spans[0].to.time > now;
    });
    return now;
  };
  await untilArchived();
  assert.equal(await add(quorate), 1);
  const time = await untilArchived();
  assert.equal(await add(quorate), 2);
  await untilArchived();
  archiver.kill("SIGTERM");
  await once(archiver, "close");
  assert.match(
    await quorate.succeed("snapshot", "status", archive),
    /application.*its state is included/u,
  );
  await assertVerifiesOffline(quorate);

  const report = await quorate.succeed(
    "up",
    "-n",
    "1",
    "--fresh",
    "-y",
    "--from",
    archive,
    "--to",
    time,
  );
  assert.match(report, /archive: +the application's state and 1 key of /u);
  await assertRestoredCount(quorate, 1);
  const backup = join(quorate.stateHome, "counter.snap");
  await quorate.succeed("snapshot", "save", backup);
  assert.equal(await add(quorate), 3);
  await quorate.succeed("up", "-n", "1", "--fresh", "-y", "--from", backup);
  await assertRestoredCount(quorate, 2);
});
