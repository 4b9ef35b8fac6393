import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { until } from "@quorate/testkit/eventually";
import { killOnExit } from "@quorate/testkit/process-exit";

import { observeProcess } from "../../src/process/process-identity.ts";
import { LocalQuorate, PROGRAM } from "./local-quorate.ts";
import { childrenOf, signalFamily } from "./process-family.ts";

/** It has no subshell, which a signal could kill and so end the loop. */
const LOOP = "i=0; while [ $((i += 1)) -le 600 ]; do sleep 0.1; done";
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

  await context.test("lock: without --grace, it waits for a worker and names it", async () => {
    const go = join(quorate.stateHome, "go");
    const job = `sh -c 'trap "" TERM; echo $$ > ${file}; until [ -e ${go} ]; do sleep 0.1; done; echo clean > ${file}'; true`;
    writeFileSync(file, "");
    const child = quorate.spawn(["lock", "patient", "--", "sh", "-c", job]);
    const exited = once(child, "exit");
    let stderr = "";
    child.stderr?.on("data", (text) => (stderr += String(text)));
    await until("the worker to start", () => told() !== "", 10);
    child.kill("SIGTERM");
    await until("the message", () => stderr.endsWith("\n"), 10);
    assert.match(stderr, new RegExp(`^quorate: keeping the lock .* ${Number(told())} \\(`, "u"));
    assert.match((await quorate.run(["ls", "patient/"])).stdout, /patient/u);
    writeFileSync(go, "");
    assert.deepEqual([await exited, told()], [[143, null], "clean\n"]);
  });

  await context.test("lock: what a crashed program leaves gets SIGTERM, and its time", async () => {
    writeFileSync(file, "");
    const script = `${slowWorker} & until [ -s ${file} ]; do sleep 0.1; done; kill -9 $$`;
    const { code, stderr } = await quorate.runApart(["lock", "l", "--", "sh", "-c", script]);
    assert.deepEqual([code, told()], [137, "clean\n"]);
    assert.equal(stderr.match(/^quorate: sending SIGTERM to /gmu)?.length, 1);
  });

  await context.test("lock: only a further SIGINT sends SIGTERM to a worker", async () => {
    writeFileSync(file, "");
    const job = `sh -c 'trap "echo term > ${file}; exit" TERM; echo $$ > ${file}; ${LOOP}' & wait`;
    const child = quorate.spawn(["lock", "l", "--", "sh", "-c", job]);
    const exited = once(child, "exit");
    let stderr = "";
    child.stderr?.on("data", (text) => (stderr += String(text)));
    await until("the worker to start", () => told() !== "", 10);
    child.kill("SIGINT");
    await until("the message", () => stderr.includes("keeping the lock"), 10);
    assert.doesNotMatch(stderr, /SIGTERM/u);
    child.kill("SIGINT");
    await until("SIGTERM", () => told() === "term\n", 10);
    assert.deepEqual(await exited, [130, null]);
  });

  /** Starts the installed program in a process group of its own, with a job that logs its signals. */
  async function startLogging(prefix: string[], args: string[]) {
    writeFileSync(file, "");
    const traps = ["HUP", "USR1", "USR2"].map((name) => `trap "echo ${name} >> ${file}" ${name}`);
    const script = `${traps.join(";")}; trap "exit 7" TERM; echo $$ > ${file}; ${LOOP}`;
    const [program, ...words] = [...prefix, "sh", PROGRAM, ...args, "--", "sh", "-c", script];
    const env = { ...quorate.environment(), QUORATE_NODEJS: process.execPath };
    const child = killOnExit(
      spawn(program, words, { env, detached: true, stdio: ["pipe", "ignore", "ignore"] }),
    );
    const exited = once(child, "exit");
    await until("the job to start", () => told() !== "", 10);
    return { pid: child.pid ?? assert.fail(), jobPid: Number(told()), exited };
  }

  await context.test("nohup protects the command and its job, and only from SIGHUP", async () => {
    for (const [prefix, signals] of [
      [["nohup"], "USR1"],
      [[], "HUP USR1"],
    ] as const) {
      const { pid, exited } = await startLogging([...prefix], ["lock", "l"]);
      process.kill(-pid, "SIGHUP");
      if (prefix.length === 0) await until("SIGHUP", () => told().includes("HUP"), 10);
      process.kill(pid, "SIGUSR1");
      await until("SIGUSR1", () => told().includes("USR1"), 10);
      process.kill(pid, "SIGTERM");
      assert.deepEqual(await exited, [7, null]);
      assert.equal(told().trim().split("\n").slice(1).join(" "), signals);
    }
  });

  await context.test("a signal to the group reaches a job in that group once", async () => {
    const { pid, jobPid, exited } = await startLogging([], WATCH);
    process.kill(-pid, "SIGUSR1");
    process.kill(pid, "SIGUSR2");
    await exited;
    assert.equal(observeProcess(jobPid), null);
    assert.deepEqual(told().trim().split("\n").slice(1).toSorted(), ["USR1", "USR2"]);
  });

  await context.test(
    "a signal to the children of lock does not swallow one to lock",
    { skip: process.platform !== "linux" && "it needs /proc" },
    async () => {
      writeFileSync(file, "");
      const script = `trap 'echo HUP >>"$0"' HUP; trap exit USR2; echo started >>"$0"; while :; do sleep 0.05; done`;
      const { pid = assert.fail() } = killOnExit(
        spawn(process.execPath, [PROGRAM, "lock", "children", "--", "sh", "-c", script, file], {
          env: quorate.environment(),
          detached: true,
          stdio: "ignore",
        }),
      );
      await until("the job to start", () => told() !== "", 10);
      for (const child of childrenOf(pid)) process.kill(child, "SIGHUP");
      await until("the first SIGHUP", () => told() === "started\nHUP\n", 10);
      process.kill(pid, "SIGHUP");
      await until("the second SIGHUP", () => told() === "started\nHUP\nHUP\n", 10);
      process.kill(pid, "SIGUSR2");
      await until("lock to end", () => observeProcess(pid) === null, 10);
    },
  );

  for (const [what, args, name] of [
    ["every process", ["lock", "l"], ""],
    ["all that are named quorate", WATCH, "quorate"],
  ] as const) {
    const skip = process.platform !== "linux" && "it needs /proc";
    await context.test(`a signal to ${what} reaches the job once`, { skip }, async () => {
      writeFileSync(file, "");
      // The path is in the environment, as it may contain the name. SIGUSR2 is forwarded last.
      const script = `const log = (text) => fs.appendFileSync(process.env.LOG, text + " ");
        process.on("SIGHUP", log).on("SIGUSR2", () => setImmediate(process.exit));
        setTimeout(() => {}, 60_000); log("started");`;
      const env = { ...quorate.environment(), LOG: file, NODE: process.execPath };
      const job = ["bash", "-c", 'exec -a job "$NODE" -e "$0"', script];
      const child = killOnExit(
        spawn(process.execPath, [PROGRAM, ...args, "--", ...job], {
          env,
          detached: true,
          stdio: "ignore",
        }),
      );
      const exited = once(child, "exit");
      await until("the job to start", () => told() !== "", 10);
      // While it is stopped, it cannot forward the signal before the others have got theirs.
      child.kill("SIGSTOP");
      signalFamily(child.pid ?? assert.fail(), "SIGHUP", name);
      child.kill("SIGCONT");
      await until("SIGHUP", () => told().includes("SIGHUP"), 10);
      child.kill("SIGUSR2");
      await exited;
      assert.equal(told(), "started SIGHUP ");
    });
  }

  await context.test(
    "a job within a job does not hide an orphan without an environment",
    { skip: process.platform !== "linux" && "only /proc shows whose orphan it is" },
    async () => {
      // Under watch, both jobs stay in this process group, as on a terminal.
      const orphan = `(env -i sleep 60 & echo $! > ${file}.orphan); exit 1`;
      const inner = `"${process.execPath}" "${PROGRAM}" ${WATCH.join(" ")} -- sh -c '${orphan}'`;
      await stop(WATCH, `${inner}; cat ${file}.orphan > ${file}; ${LOOP}`, "SIGTERM");
    },
  );

  await context.test("lock: SIGTSTP suspends the job too, and SIGCONT resumes it", async () => {
    const { pid, jobPid, exited } = await startLogging(
      ["bash", "-c", 'set -m; "$@" & echo $! > "$0"; read -r _', `${file}.pid`],
      ["lock", "l"],
    );
    await until("the pid", () => existsSync(`${file}.pid`) && statSync(`${file}.pid`).size > 0, 10);
    const both = [Number(readFileSync(`${file}.pid`, "utf8")), jobPid] as const;
    process.kill(both[0], "SIGTSTP");
    await until("a stop", () => both.every((one) => observeProcess(one)?.paused === true), 10);
    process.kill(both[0], "SIGCONT");
    process.kill(both[0], "SIGTERM");
    await until("the end", () => both.every((one) => observeProcess(one) === null), 10);
    process.kill(pid, "SIGKILL");
    await exited;
  });

  await context.test("lock: SIGTSTP stops nothing if no shell could resume it", async () => {
    const { pid, exited } = await startLogging([], ["lock", "l"]);
    process.kill(pid, "SIGTSTP");
    process.kill(pid, "SIGUSR1");
    await until("SIGUSR1", () => told().includes("USR1"), 10);
    process.kill(pid, "SIGTERM");
    assert.deepEqual(await exited, [7, null]);
  });

  /** Starts `lock`, and waits until its job has written a pid. */
  async function startLock(flags: string[], script: string) {
    writeFileSync(file, "");
    const child = quorate.spawn(["lock", "l", ...flags, "--", "sh", "-c", script]);
    const exited = once(child, "exit");
    let stderr = "";
    child.stderr?.on("data", (text) => (stderr += String(text)));
    await until("the job to start", () => told() !== "", 10);
    const named = (): Promise<void> =>
      until(
        "the message",
        () => new RegExp(` ${Number(told())} \\(.*setsid`, "u").test(stderr),
        10,
      );
    return { child, exited, named, pid: Number(told()) };
  }
  const background = `sleep 60 >/dev/null 2>&1 & echo $! > ${file}`;

  await context.test(
    "lock --grace: after SIGUSR2, a background process is spared only if the program succeeds",
    async () => {
      for (const [signal, code, isSpared] of [
        ["SIGUSR2", 0, true],
        ["SIGUSR2", 1, false],
        ["SIGHUP", 0, false],
      ] as const) {
        const server = `trap "" USR2 HUP; sleep 60 >/dev/null 2>&1 &`;
        const script = `${server} trap "exit ${code}" USR2 HUP; echo $! > ${file}; ${LOOP}`;
        const { child, exited, named, pid } = await startLock(["--grace", "100ms"], script);
        child.kill(signal);
        if (isSpared) {
          await named();
          process.kill(pid, "SIGKILL");
        }
        assert.deepEqual([await exited, observeProcess(pid)], [[code, null], null]);
      }
    },
  );

  await context.test("lock --grace: a killed program leaves no background processes", async () => {
    const words = ["lock", "l", "--grace", "5s", "--", "sh", "-c", `${background}; kill -9 $$`];
    const { code, stderr } = await quorate.runApart(words);
    assert.equal(code, 137);
    assert.match(stderr, new RegExp(`^quorate: sending SIGTERM to ${Number(told())} `, "u"));
    assert.equal(observeProcess(Number(told())), null);
  });

  await context.test("lock: a background worker keeps the lock, and is named", async () => {
    const { exited, named, pid } = await startLock([], `${background}; exit 141`);
    await named();
    await quorate.fail(8, "lock", "l", "--wait", "0", "--", "true");
    process.kill(pid);
    assert.deepEqual(await exited, [141, null]);
  });

  await context.test("lock: a background worker is stopped like the command", async () => {
    const lost = await startLock([], background);
    await lost.named();
    await quorate.succeed("del", "l/", "--prefix");
    assert.deepEqual([await lost.exited, observeProcess(lost.pid)], [[1, null], null]);
    const stubborn = await startLock(["--grace", "100ms"], `trap "" TERM; ${background}`);
    await stubborn.named();
    stubborn.child.kill("SIGTERM");
    await stubborn.exited;
    assert.equal(observeProcess(stubborn.pid), null);
  });

  await context.test("lock: a process that leaves the session is not awaited", async () => {
    const detach = `const { pid } = child_process.spawn("sleep", ["60"], { detached: true, stdio: "ignore" });
      fs.writeFileSync("${file}", String(pid)); setTimeout(process.exit, 300)`;
    // Its parent is in the background, so `lock` sees the daemon as a descendant.
    const script = `"${process.execPath}" -e '${detach}' &`;
    const { exited, pid } = await startLock([], script);
    assert.deepEqual(await exited, [0, null]);
    assert.notEqual(observeProcess(pid), null);
    process.kill(pid);
  });

  await context.test("lock: a job does not outlive a lock that gets SIGKILL", async () => {
    writeFileSync(file, "");
    // After SIGUSR1 has been forwarded, `lock` has finished starting the job.
    const traps = ["TERM", "USR1"].map((name) => `trap "echo ${name} >> ${file}" ${name}`);
    const script = `${traps.join(";")}; echo $$ > ${file}; ${LOOP}`;
    const words = [PROGRAM, "lock", "killed", "--grace", "2s", "--", "sh", "-c", script];
    const options = { env: quorate.environment(), detached: true, stdio: "ignore" } as const;
    const { pid = assert.fail() } = killOnExit(spawn(process.execPath, words, options));
    await until("the job to start", () => told() !== "", 10);
    const jobPid = Number(told());
    process.kill(pid, "SIGUSR1");
    await until("SIGUSR1", () => told().includes("USR1"), 10);
    process.kill(-pid, "SIGKILL");
    await until("SIGTERM", () => told().includes("TERM"), 10);
    await until("the job to end", () => observeProcess(jobPid) === null, 10);
  });

  await context.test(
    "lock: after its SIGKILL, the job's other process groups end too",
    async () => {
      writeFileSync(file, "");
      const ownGroup = `perl -e 'setpgrp; $SIG{USR1} = "IGNORE"; $| = 1; print "$$\\n"; sleep 600' >> ${file}`;
      const script = `trap "echo USR1 >> ${file}" USR1; ${ownGroup} & ${LOOP}`;
      const words = [PROGRAM, "lock", "killed-too", "--", "sh", "-c", script];
      const options = { env: quorate.environment(), detached: true, stdio: "ignore" } as const;
      const { pid = assert.fail() } = killOnExit(spawn(process.execPath, words, options));
      await until("the worker to start", () => told() !== "", 10);
      const workerPid = Number(told());
      process.kill(pid, "SIGUSR1");
      await until("SIGUSR1", () => told().includes("USR1"), 10);
      process.kill(-pid, "SIGKILL");
      // Only /proc lists a session.
      if (process.platform !== "linux") process.kill(workerPid, "SIGKILL");
      await until("the worker to end", () => observeProcess(workerPid) === null, 10);
    },
  );

  await context.test("lock: the lease lasts for the TTL and the grace period", async () => {
    const flags = ["--ttl", "60", "--grace", "30s", "--wait", "0"];
    const { child, exited } = await startLock(flags, `echo $$ > ${file}; exec sleep 60`);
    const lease = (await quorate.succeed("ls", "l/")).trim().slice("l/".length);
    assert.match(await quorate.succeed("lease", "ttl", lease), /TTL\(90\.5s\)/u);
    child.kill("SIGTERM");
    await exited;
  });

  await context.test("lock: runs exactly the command that was typed, or nothing", async () => {
    for (const [line, printed] of [
      ["-q lock l echo -v x", null],
      ["lock l echo -qv --ttl=5 -o json", null],
      ["lock l echo -h", null],
      ["lock l echo --version", null],
      ["lock l echo --unknown", null],
      ["lock l echo a -- x", null],
      ["lock --ttl 5 l -qo json echo x - -5", "x - -5"],
      ["lock l -- echo a -v -- -h", "a -v -- -h"],
      ["lock -- echo echo a", null],
      ["lock -- -l -- echo a -v", "a -v"],
      ["put lock value -v", "OK"],
    ] as const) {
      const { code, stdout, stderr } = await quorate.runApart(line.split(" "));
      assert.deepEqual([code, stdout], printed === null ? [2, ""] : [0, `${printed}\n`], line);
      if (printed === null) assert.match(stderr, /lock NAME -- COMMAND/u);
    }
    const { stderr } = await quorate.fail(2, "-o", "json", "lock", "l", "grep", "-v");
    assert.partialDeepStrictEqual(JSON.parse(stderr), { code: "usage" });
    const binary = `"$0" "$1" lock l -- echo "$(printf 't\\374r')"`;
    const { status } = spawnSync("sh", ["-c", binary, process.execPath, PROGRAM], {
      env: quorate.environment(),
    });
    assert.equal(status, 2);
  });
});
