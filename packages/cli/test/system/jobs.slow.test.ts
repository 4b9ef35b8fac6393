import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { until } from "@quorate/testkit/eventually";

import { observeProcess } from "../../src/process/process-identity.ts";
import { LocalQuorate, PROGRAM } from "./local-quorate.ts";

const LOOP = "for i in $(seq 600); do sleep 0.1; done";
const WATCH = ["watch", "--rev", "1", "--", "-k"];

test("lock and watch run a user's program", async (context) => {
  const quorate = await LocalQuorate.prepare(context, 1);
  await quorate.up("-n", "1");
  await quorate.succeed("put", "--", "-k", "value");
  const file = join(quorate.stateHome, "told");
  const told = (): string => readFileSync(file, "utf8");
  const worker = (trap: string): string =>
    `sh -c 'trap "${trap}" TERM INT HUP; echo $$ > ${file}; ${LOOP}'`;
  const slowWorker = worker(`sleep 0.3; echo clean > ${file}; exit`);

  /** Signals the command once its worker runs, and checks that the worker ends first. */
  async function stop(args: string[], script: string, signal: NodeJS.Signals): Promise<unknown> {
    writeFileSync(file, "");
    const child = quorate.spawn([...args, "--", "sh", "-c", script]);
    await until("the worker to start", () => told() !== "", 10);
    const pid = Number(told());
    child.kill(signal);
    await once(child, "exit");
    assert.equal(observeProcess(pid), null);
    return child.exitCode;
  }

  for (const args of [["lock", "l"], WATCH]) {
    for (const [signal, code] of [
      ["SIGTERM", 143],
      ["SIGHUP", 129],
    ] as const) {
      await context.test(`${args[0]}: waits for a worker's cleanup after ${signal}`, async () => {
        assert.equal(await stop(args, `${slowWorker}; true`, signal), code);
        assert.equal(told(), "clean\n");
      });
    }
  }

  await context.test("a job that ignores signals is killed after the grace period", async () => {
    const lock = ["lock", "l", "--grace", "100ms"];
    assert.equal(await stop(lock, `exec ${worker("")}`, "SIGTERM"), 137);
    assert.equal(await stop(lock, `${worker("")} & wait`, "SIGINT"), 130);
    assert.equal(await stop(WATCH, `exec ${worker("")}`, "SIGTERM"), 143);
  });

  await context.test("lock: a program may survive SIGHUP", async () => {
    const script = `exec ${worker("sleep 0.5; exit 42")}`;
    assert.equal(await stop(["lock", "l", "--grace", "1ms"], script, "SIGHUP"), 42);
  });

  await context.test(
    "lock: a job that survived SIGTERM gets another if the lock is lost",
    async () => {
      writeFileSync(file, "");
      const script = `exec ${worker(`echo term >> ${file}`)}`;
      const child = quorate.spawn(["lock", "lost", "--", "sh", "-c", script]);
      const exited = once(child, "exit");
      await until("the worker to start", () => told() !== "", 10);
      child.kill("SIGTERM");
      await until("the first SIGTERM", () => told().includes("term"), 10);
      await quorate.succeed("del", "lost/", "--prefix");
      await exited;
      assert.match(told(), /^\d+\nterm\nterm\n$/u);
    },
  );

  await context.test(
    "a job includes the orphans of a job within it",
    { skip: process.platform !== "linux" },
    async () => {
      const inner = `"${process.execPath}" "${PROGRAM}" ${WATCH.join(" ")}`;
      const orphan = `sh -c 'pid=$(sleep 60 >/dev/null 2>&1 & echo $!); echo $pid > ${file}; kill -9 $PPID'`;
      await stop(WATCH, `${inner} -- ${orphan}; ${LOOP}`, "SIGTERM");
    },
  );

  await context.test("lock: only an undisturbed program leaves background processes", async () => {
    const script = `sleep 60 >/dev/null 2>&1 & echo $! > ${file}`;
    await quorate.fail(137, "lock", "l", "--", "sh", "-c", `${script}; kill -9 $$`);
    assert.equal(observeProcess(Number(told())), null);
    const { stderr } = await quorate.run(["lock", "l", "--", "sh", "-c", `${script}; exit 141`]);
    assert.notEqual(observeProcess(Number(told())), null);
    process.kill(Number(told()));
    assert.match(stderr, /warning: .* without the lock/u);
  });

  await context.test(
    "lock: warns of exactly the words that it takes from the command",
    async () => {
      for (const [line, taken] of [
        ["-q lock l true -v x", "-v"],
        ["lock l true -qv --ttl=5 -o json", "-q -v --ttl -o"],
        ["lock l true -h", "-h"],
        ["lock l true --version", "--version"],
        ["lock l true -- x -v", "--"],
        ["lock --ttl 5 l -qo json -v true x", ""],
        ["lock l -- true -v", ""],
        ["lock -- -l -- true -v", ""],
        ["put lock value -q", ""],
      ] as const) {
        const { code, stderr } = await quorate.run(line.split(" "));
        const named = stderr.match(/(?<=^warning: )\S+/gmu) ?? [];
        assert.deepEqual([code, named.join(" ")], [0, taken], line);
      }
    },
  );
});
