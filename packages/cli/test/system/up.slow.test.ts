import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { test } from "node:test";

import { until } from "@quorate/testkit/eventually";
import { LocalQuorate } from "./local-quorate.ts";

interface UpResult {
  readonly alreadyRunning: boolean;
  readonly started: readonly string[];
}

test("the 'up', 'kill' and 'start' commands handle conflicts and failures on a three-node cluster", async (context) => {
  const quorate = await LocalQuorate.prepare(context);

  await context.test(
    "quorate up: when run twice concurrently, both commands succeed and only one cluster is created",
    async () => {
      const arguments_ = ["up", "--base-port", String(quorate.basePort), "-o", "json"];
      const [one, other] = await Promise.all([
        quorate.runApart(arguments_),
        quorate.runApart(arguments_),
      ]);
      assert.deepEqual([one.code, other.code], [0, 0], `${one.stderr}${other.stderr}`);
      const results = [one, other].map(({ stdout }) => JSON.parse(stdout) as UpResult);
      assert.equal(results.filter(({ alreadyRunning }) => alreadyRunning).length, 1);
      assert.equal(quorate.livingProcesses().length, 3);
      assert.match(
        one.stderr + other.stderr,
        /Another command \(pid \d+\) is changing cluster "demo"/u,
      );
    },
  );

  await context.test(
    "quorate up: each node runs in its own process session, so it outlives the terminal",
    () => {
      const processes = quorate.livingProcesses();
      assert.equal(processes.length, 3);
      if (process.platform !== "linux") return;
      for (const { pid } of processes) {
        const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
        assert.match(stat, /^\d+ \(quorated\)/u);
        const [, , group, session] = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
        assert.deepEqual([group, session], [String(pid), String(pid)]);
      }
    },
  );

  await context.test(
    "quorate up: when run again, starts only the nodes that are down",
    async () => {
      const pids = quorate.livingProcesses().map(({ pid }) => pid);
      assert.match(await quorate.up("-n", "3"), /^Cluster "demo" is already running\./u);
      assert.deepEqual(
        quorate.livingProcesses().map(({ pid }) => pid),
        pids,
      );
      await quorate.succeed("kill", "n2");
      const again = JSON.parse(await quorate.succeed("up", "--wait", "-o", "json")) as UpResult;
      assert.deepEqual(again.started, ["n2"]);
      assert.equal((await quorate.status()).up, 3);
    },
  );

  await context.test(
    "quorate up: when the requested node count differs from the existing cluster's, exits 9 and changes nothing",
    async () => {
      const { stderr } = await quorate.fail(9, "up", "-n", "5");
      assert.match(
        stderr,
        /already exists with different settings\n {2}why: {2}it has 3 nodes, not 5/u,
      );
      assert.match(stderr, /add-node --name demo/u);
      assert.doesNotMatch(stderr, /--fresh/u);
      assert.equal(quorate.livingProcesses().length, 3);
    },
  );

  await context.test(
    "quorate up: if another cluster uses the ports, the error names that cluster and its node",
    async () => {
      const args = ["up", "--name", "second", "--base-port", String(quorate.basePort)];
      const { stderr } = await quorate.fail(9, ...args);
      assert.match(stderr, /is taken by .*node n1 of Quorate cluster demo-/u);
    },
  );

  await context.test(
    "quorate kill: never signals an unrelated process that has reused a node's recorded pid",
    async () => {
      const own = quorate.runFile("n1");
      const stranger = quorate.runFile("n2");
      context.after(() => quorate.signalNoted(own));
      // The file of n1 names the pid of n2's process, with the start time of n1's.
      const isSameTick = own.startTime === stranger.startTime;
      const startTime = isSameTick ? `${own.startTime}0` : own.startTime;
      const swapped = { ...own, pid: stranger.pid, startTime };
      writeFileSync(join(quorate.nodeDirectory("n1"), "run.json"), JSON.stringify(swapped));
      const { stderr } = await quorate.fail(1, "kill", "n1");
      assert.match(stderr, /n1 is not running: nothing was signalled/u);
      assert.match(await quorate.succeed("ps"), /n1\tdown \(its pid was reused\)/u);
      process.kill(stranger.pid, 0);
      process.kill(own.pid, 0);
      writeFileSync(join(quorate.nodeDirectory("n1"), "run.json"), JSON.stringify(own));
    },
  );

  await context.test(
    "kill: if one of the named nodes is not running, the command kills none of them",
    async () => {
      await quorate.succeed("kill", "n3");
      const { stderr } = await quorate.fail(1, "kill", "n1", "n3");
      assert.match(stderr, /n3 is not running: nothing was signalled/u);
      assert.equal(quorate.livingProcesses().length, 2);
      const without = await quorate.fail(8, "kill", "leader", "--wait");
      assert.match(without.stdout, /^Killed n\d \(leader of term \d+/u);
      assert.match(without.stderr, /no leader can be elected: 1\/3 up, 2 are needed: no quorum/u);
    },
  );

  await context.test(
    "start: if a node fails to start, the node's own error is printed once",
    async () => {
      await quorate.succeed("start");
      await quorate.succeed("stop", "n1");
      const database = join(quorate.nodeDirectory("n1"), "data", "raft.db");
      writeFileSync(database, "not a database at all, but long enough to be looked at".repeat(100));
      const { stderr } = await quorate.fail(1, "start", "n1");
      assert.match(
        stderr,
        /^error: n1 exited with code \d+ while starting\n {2}why: {2}.*raft\.db/u,
      );
      assert.equal(stderr.trimEnd().split("\n").length, 3);
      assert.equal((await quorate.status()).up, 2);
    },
  );

  await context.test(
    "start: a node whose data is gone is not bootstrapped again (Raft §5.2)",
    async () => {
      await quorate.succeed("kill", "n3");
      rmSync(join(quorate.nodeDirectory("n3"), "data"), { recursive: true });
      const { stderr } = await quorate.fail(1, "start", "n3");
      assert.match(stderr, /the data of n3 is gone/u);
      // The other nodes still have their data, so no command that deletes it is advised.
      assert.match(stderr, /member replace n3/u);
      assert.doesNotMatch(stderr, /--fresh|--purge/u);
    },
  );
});

test("quorate up: exits 9 without starting any node if a port is in use", async (context) => {
  const quorate = await LocalQuorate.prepare(context);
  const stranger = createServer().listen(quorate.basePort + 1, "127.0.0.1");
  context.after(() => stranger.close());
  await once(stranger, "listening");
  const args = ["up", "--base-port", String(quorate.basePort)];
  const { stderr } = await quorate.fail(9, ...args);
  assert.match(stderr, new RegExp(`port ${quorate.basePort + 1} is taken by`, "u"));
  assert.match(stderr, /try: {2}repeat this command with --base-port \d+/u);
  assert.deepEqual(quorate.livingProcesses(), []);
  assert.equal(existsSync(join(quorate.stateHome, "quorate", "demo")), false);
});

test("quorate up: if another cluster uses the ports, both commands that the error suggests work", async (context) => {
  const quorate = await LocalQuorate.prepare(context, 1);
  await quorate.up("-n", "1", "--name", "first");
  await quorate.succeed("down", "--name", "first");
  await quorate.up("-n", "1", "--name", "second");
  const { stderr } = await quorate.fail(9, "up", "--name", "first");
  const stop = / down (?<flags>--name second)$/mu.exec(stderr)?.groups?.["flags"]?.split(" ");
  const beside = / up (?<flags>--name first2 --base-port \d+)$/mu.exec(stderr)?.groups?.["flags"];
  assert.ok(stop !== undefined && beside !== undefined, stderr);
  await quorate.succeed("up", "-n", "1", ...beside.split(" "));
  await quorate.succeed("down", ...stop);
  await quorate.succeed("up", "--name", "first");
});

test("quorate up: Ctrl-C during the first start stops the nodes and deletes the new cluster", async (context) => {
  const quorate = await LocalQuorate.prepare(context);
  const child = quorate.spawn(["up", "--base-port", String(quorate.basePort)]);
  assert.ok(child.stdout !== null);
  // The first line is printed before the first process is started.
  await once(child.stdout, "data");
  await until("the first node to start", () => quorate.livingProcesses().length > 0, 1);
  child.kill("SIGINT");
  const [code] = (await once(child, "exit")) as [number | null];
  assert.equal(code, 130);
  assert.deepEqual(quorate.livingProcesses(), []);
  assert.equal(existsSync(join(quorate.stateHome, "quorate", "demo")), false);
});

test("up --fresh: deletes the previous data only when confirmed with -y", async (context) => {
  const quorate = await LocalQuorate.prepare(context);
  await quorate.up("-n", "2");
  await quorate.succeed("put", "old", "1");
  await quorate.fail(2, "up", "--fresh");
  await quorate.succeed("get", "old");
  await quorate.up("--fresh", "-y", "-n", "1");
  await quorate.fail(3, "get", "old");
  assert.equal(quorate.livingProcesses().length, 1);
});

test("up --fresh: keeps the ports, and deletes nothing if the new cluster cannot be created", async (context) => {
  const quorate = await LocalQuorate.prepare(context);
  const { basePort, stateHome } = quorate;
  await quorate.up("-n", "1");
  await quorate.succeed("put", "old", "1");
  const other = createServer().listen(basePort + 1, "127.0.0.1");
  context.after(() => other.close());
  await once(other, "listening");
  const refusals = [
    [9, "-n", "2"],
    [9, "-n", "1", "--etcd-base-port", String(basePort + 1)],
    [2, "-n", "1", "--http-listen", String(basePort)],
    [9, "-n", "1", "--dir", join(stateHome, "quorate", "other")],
  ] as const;
  for (const [code, ...flags] of refusals) {
    const { stderr } = await quorate.fail(code, "up", "--fresh", "-y", ...flags);
    assert.match(stderr, /was not stopped or deleted/u);
  }
  await quorate.succeed("get", "old");

  const etcd = ["--etcd-base-port", String(basePort + 100)];
  await quorate.succeed("up", "--fresh", "-y", "-n", "1", ...etcd);
  await quorate.fail(3, "get", "old", "--endpoints", `127.0.0.1:${basePort}`);

  // The port of etcd's API is free while the cluster is down, but no hint may suggest it.
  await quorate.succeed("down");
  for (const flags of [["--fresh", "-y"], []]) {
    const { stderr } = await quorate.fail(9, "up", "-n", "2", ...flags);
    assert.ok(Number(/--base-port (\d+)/u.exec(stderr)?.[1]) > basePort + 100, stderr);
  }
});

test("up --dir stores node files in the given folder, and down --purge keeps unrelated files there", async (context) => {
  const quorate = await LocalQuorate.prepare(context);
  const folder = join(quorate.stateHome, "elsewhere");
  await quorate.up("-n", "1", "--dir", folder);
  assert.ok(readdirSync(join(folder, "nodes", "n1")).includes("node.log"));
  writeFileSync(join(folder, "mine.txt"), "kept");
  await quorate.succeed("down", "--purge", "-y");
  assert.deepEqual(readdirSync(folder), ["mine.txt"]);
});

test("when a running node's run.json is lost, the 'ps' and 'start' commands still find the node, and the file is recreated", async (context) => {
  const quorate = await LocalQuorate.prepare(context);
  await quorate.up("-n", "2");
  const before = quorate.runFile("n2");
  context.after(() => quorate.signalNoted(before));
  const path = join(quorate.nodeDirectory("n2"), "run.json");
  for (const loseIt of [() => rmSync(path), () => writeFileSync(path, "")]) {
    loseIt();
    // Outside Linux, only the node itself can confirm that it runs, and `start` asks it.
    if (process.platform === "linux") assert.match(await quorate.succeed("ps"), /n2\trunning/u);
    await quorate.succeed("start", "n2");
    const { pid, startTime } = quorate.runFile("n2");
    assert.deepEqual([pid, startTime], [before.pid, before.startTime]);
  }
  writeFileSync(path, "");
  assert.match(await quorate.succeed("down"), /^Stopped n1, n2\./u);
});

test("--name overrides QUORATE_ENDPOINTS, which overrides the default local cluster", async (context) => {
  const quorate = await LocalQuorate.prepare(context);
  await quorate.up("-n", "1");
  const environment = { QUORATE_ENDPOINTS: "127.0.0.1:1" };
  const endOf = async (...args: readonly string[]): Promise<number | null> => {
    const [code] = (await once(quorate.spawn(args, environment), "exit")) as [number | null];
    return code;
  };
  // Nothing listens there, so a short timeout is enough. The other calls may be slow on a busy
  // machine.
  assert.equal(await endOf("status", "--timeout", "300ms"), 4);
  assert.equal(await endOf("status", "--name", "demo"), 0);
  assert.equal(await endOf("status", "--endpoints", `127.0.0.1:${quorate.basePort}`), 0);
});

test("quorate up: local nodes ignore QUORATED_* variables in the shell's environment", async (context) => {
  const quorate = await LocalQuorate.prepare(context, 1);
  const variables = { QUORATED_CONFIG: "/nonexistent/quorate.json", QUORATED_SECURE: "true" };
  const up = quorate.spawn(["up", "-n", "1", "--base-port", String(quorate.basePort)], variables);
  assert.deepEqual(await once(up, "exit"), [0, null]);
  await quorate.succeed("put", "a", "1");
});
