/* One table of situations, run on `flock` and on `quorate lock`. */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
// oxlint-disable-next-line no-restricted-imports -- It gives harm time to happen, so a slow machine only misses some.
import { setTimeout as sleep } from "node:timers/promises";

import { until } from "@quorate/testkit/eventually";
import { killOnExit } from "@quorate/testkit/process-exit";

import { GRACE_DEFAULT_MS } from "../../src/process/job.ts";
import { observeProcess } from "../../src/process/process-identity.ts";
import { LocalQuorate, PROGRAM } from "./local-quorate.ts";
import { signalFamily } from "./process-family.ts";

const SIGNALS = [
  "SIGINT",
  "SIGTERM",
  "SIGHUP",
  "SIGQUIT",
  "SIGUSR1",
  "SIGUSR2",
  "SIGTSTP",
] as const;
const JOBS = {
  "a direct job": "node worker.cjs",
  "a script": "sh -c 'node worker.cjs; true'",
  "a script with an empty environment": `env -i PATH="$PATH" sh -c 'node worker.cjs; true'`,
  "npm start": "npm start --silent",
};
const PLACES = {
  "no terminal": (line: string) => line,
  "a terminal": (line: string) => line,
  "redirected input": (line: string) => `${line} </dev/null >output 2>&1`,
  nohup: (line: string) => `nohup ${line}`,
};
const SPECIAL_JOBS = {
  "a worker in the background": "sh -c 'node worker.cjs & wait'",
  "a worker that left the group": "sh -c 'trap : INT QUIT TERM; setsid node worker.cjs; true'",
};
/** What a program sees on macOS: that name, and nothing in /proc. The kernel and ps stay the same. */
const MACOS = `const fs = require("node:fs");
Object.defineProperty(process, "platform", { value: "darwin" });
for (const name of ["readFileSync", "readlinkSync"]) {
  const read = fs[name];
  fs[name] = (path, ...rest) => read(String(path).startsWith("/proc") ? "/nonexistent" : path, ...rest);
}
require("node:module").syncBuiltinESMExports();`;
/** It survives every signal, as a worker that is shutting down does, and ends when its folder says so. */
const WORKER = `const fs = require("node:fs");
for (const name of ${JSON.stringify(SIGNALS.filter((name) => name !== "SIGTSTP"))}) process.on(name, () => fs.appendFileSync("signals", name + "\\n"));
fs.writeFileSync("parent", String(process.ppid));
fs.writeFileSync("worker", String(process.pid));
setInterval(() => {
  if (fs.existsSync("worker") && !fs.existsSync("go")) return;
  fs.writeFileSync("finished", "yes");
  process.exit();
}, 100);`;

interface Situation {
  readonly signal: (typeof SIGNALS)[number] | "SIGKILL";
  readonly target: "the command" | "its group" | "its name" | "every process" | "the job's shell";
  readonly job: keyof typeof JOBS | keyof typeof SPECIAL_JOBS;
  readonly place: keyof typeof PLACES;
  readonly variant?: "again while lock waits" | "as on macOS";
  /** What the worker gets under `lock`, if that is not the signal, once. */
  readonly expected?: readonly string[];
}

const ON_A_TERMINAL = ["a terminal", "redirected input"] as const;
const SPECIAL_SITUATIONS: readonly Situation[] = [
  ...(Object.keys(PLACES) as Situation["place"][]).flatMap((place): Situation[] => [
    { signal: "SIGKILL", target: "the job's shell", job: "a script", place, expected: ["SIGTERM"] },
    { signal: "SIGTERM", target: "its name", job: "a script", place },
    { signal: "SIGTERM", target: "every process", job: "a script", place },
  ]),
  ...ON_A_TERMINAL.flatMap((place): Situation[] => {
    const job = "a worker that left the group";
    return [
      { signal: "SIGINT", target: "its group", job, place, expected: [] },
      { signal: "SIGQUIT", target: "its group", job, place, expected: [] },
      { signal: "SIGINT", target: "the command", job, place },
      { signal: "SIGTERM", target: "its group", job, place },
    ];
  }),
  ...(
    [
      { variant: "again while lock waits", expected: ["SIGINT", "SIGINT", "SIGTERM"] },
      { variant: "as on macOS" },
    ] as const
  ).map((rest): Situation => ({
    signal: "SIGINT",
    target: "its group",
    job: "a worker in the background",
    place: "redirected input",
    ...rest,
  })),
];

async function observe(quorate: LocalQuorate, tool: "flock" | "lock", situation: Situation) {
  const { signal, target, job, place, variant } = situation;
  const cwd = mkdtempSync(join(quorate.stateHome, "job-"));
  const read = (name: string): string =>
    readFileSync(join(cwd, name), { encoding: "utf8", flag: "a+" });
  writeFileSync(join(cwd, "worker.cjs"), WORKER);
  writeFileSync(join(cwd, "package.json"), '{"scripts": {"start": "node worker.cjs"}}');
  writeFileSync(join(cwd, "macos.cjs"), MACOS);
  const system = variant === "as on macOS" ? "env NODE_OPTIONS=--require=./macos.cjs" : "";
  const holder = tool === "flock" ? "flock file" : `sh "${PROGRAM}" lock "${cwd}" --ttl 300 --`;
  const command = `${system} ${holder} ${{ ...JOBS, ...SPECIAL_JOBS }[job]}`;
  const line = PLACES[place](`sh -c 'echo $$ >holder; exec "$@"' sh ${command}`);
  // With -m the line gets a process group, and the shell keeps the terminal open after it.
  writeFileSync(join(cwd, "run"), `ulimit -c 0; trap : INT; set -m\n${line}\nread -r _`);
  const [program = "", ...args] =
    place === "no terminal" ? ["bash", "run"] : ["script", "-qfc", "bash run", "/dev/null"];
  const env = { ...quorate.environment(), QUORATE_NODEJS: process.execPath, QUORATE_TIMEOUT: "1m" };
  const shell = killOnExit(
    spawn(program, args, { cwd, env, detached: true, stdio: ["pipe", "ignore", "ignore"] }),
  );
  const exited = once(shell, "exit");
  shell.stdin?.on("error", () => undefined);
  await until("the worker to start", () => read("worker") !== "");
  const [holderPid, workerPid] = [Number(read("holder")), Number(read("worker"))];
  const send = (name: string): unknown =>
    ({
      "the command": () => process.kill(holderPid, name),
      "its group": () => process.kill(-holderPid, name),
      "its name": () => signalFamily(holderPid, name, tool === "flock" ? tool : "quorate"),
      "every process": () => signalFamily(holderPid, name),
      "the job's shell": () => process.kill(Number(read("parent")), name),
    })[target]();
  try {
    send(signal);
    if (variant === "again while lock waits" && tool === "lock") {
      await until("the wait", () => read("output").includes("keeping the lock"));
      send(signal);
    }
    if (signal === "SIGTSTP") {
      await until("a stop", () => observeProcess(holderPid)?.paused === true);
    } else await sleep(GRACE_DEFAULT_MS + 1500);
    const isHeld = observeProcess(holderPid)?.paused === false;
    if (signal === "SIGTSTP" && tool === "lock") {
      await until("the job to stop", () => observeProcess(workerPid)?.paused === true);
    }
    if (signal === "SIGTSTP") send("SIGCONT");
    const signals = read("signals").split("\n").slice(0, -1);
    writeFileSync(join(cwd, "go"), "");
    await until("the end", () =>
      [holderPid, workerPid].every((pid) => observeProcess(pid) === null),
    );
    return { signals, isHeld, hasFinished: read("finished") !== "" };
  } finally {
    writeFileSync(join(cwd, "go"), "");
    shell.stdin?.end("\n");
    await exited;
  }
}

const missing = ["flock", "script"].find((name) => spawnSync(name, ["--version"]).status !== 0);
const skip =
  process.env["QUORATE_LONG_TESTS"] === "1"
    ? missing !== undefined && `${missing}, of util-linux, is not installed`
    : "npm run prove -- jobs";

test(
  "lock harms no job that flock leaves alone",
  { skip, concurrency: 6, timeout: 1_200_000 },
  async (context) => {
    const quorate = await LocalQuorate.prepare(context, 1);
    await quorate.up("-n", "1");
    const situations = SIGNALS.flatMap((signal) =>
      (["the command", "its group"] as const).flatMap((target) =>
        Object.keys(JOBS).flatMap((job) =>
          Object.keys(PLACES).map((place) => ({ signal, target, job, place }) as Situation),
        ),
      ),
    );
    const compare = async (situation: Situation): Promise<void> => {
      const { signal, job, place } = situation;
      const [flock, lock] = await Promise.all([
        observe(quorate, "flock", situation),
        observe(quorate, "lock", situation),
      ]);
      assert.ok(flock.hasFinished, "flock's job did not finish");
      assert.ok(lock.hasFinished, "the job was killed");
      if (signal === "SIGTSTP") return assert.deepEqual(lock.signals, []);
      assert.ok(lock.isHeld, "the lock was released before the job had ended");
      const isIgnored = signal === "SIGHUP" && place === "nohup";
      const count = isIgnored ? 0 : 1;
      const mayRepeat = job === "npm start" && /INT|TERM/u.test(signal) && count > 0;
      const signals = mayRepeat ? [...new Set(lock.signals)] : lock.signals;
      assert.deepEqual(signals, situation.expected ?? Array<string>(count).fill(signal));
    };
    await Promise.all(
      [...SPECIAL_SITUATIONS, ...situations].map((one) => {
        const details = [one.job, one.place, one.variant ?? []].flat().join(", ");
        return context.test(`${one.signal} to ${one.target}: ${details}`, () => compare(one));
      }),
    );
  },
);
