import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { dirname, join } from "node:path";
import type { TestContext } from "node:test";

import { promisify } from "node:util";

import { op } from "@quorate/client/lib";

import { Daemons } from "@quorate/testkit/daemons";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import type { ReleasedPrograms } from "@quorate/testkit/released-programs";
import {
  PREVIOUS_RELEASE,
  releasedLibrary,
  testWithRelease,
  UNSUPPORTED_RELEASE,
} from "@quorate/testkit/released-programs";
import { until } from "@quorate/testkit/eventually";
import type * as Commands from "../../src/commands/index.ts";
import type * as Runner from "../../src/commands/run-command-line.ts";
import { LocalQuorate } from "./local-quorate.ts";
import { type Program, runHere, TODAY } from "./run-here.ts";

/** Loads a release's CLI once, for all its commands. */
async function loadReleasedCli(programs: ReleasedPrograms): Promise<Program> {
  const folder = join(dirname(programs.quorate), "../dist/commands");
  const { runCommandLine } = (await import(join(folder, "run-command-line.js"))) as typeof Runner;
  const { addCommandsFor } = (await import(join(folder, "index.js"))) as typeof Commands;
  return (args, surroundings) => runCommandLine(args, surroundings, addCommandsFor);
}

interface Answer {
  readonly code: number | null;
  readonly printed: string;
}

async function run(program: Program, stateHome: string, args: readonly string[]): Promise<Answer> {
  const environment = { ...process.env, XDG_STATE_HOME: stateHome, NO_COLOR: "1" };
  const around = { environment, commandPrefix: "quorate", scriptPath: "quorate" };
  const { code, stdout, stderr } = await runHere(program, args, around);
  return { code, printed: stdout === "" ? stderr : stdout };
}

/** The commands, aliases and flags that a help text lists. */
function offeredIn(help: string): string[] {
  return help
    .split("\n")
    .flatMap((line) => /^ {2}(\S+(?:, --\S+)?)/u.exec(line)?.[1]?.split(/, |\|/u) ?? []);
}

async function compareHelp(t: TestContext, programs: ReleasedPrograms): Promise<void> {
  const released = await loadReleasedCli(programs);
  const help = async (program: Program, ...names: string[]): Promise<string[]> => {
    // The released `help` takes no subcommand.
    const words = names.length > 1 ? [...names, "--help"] : ["help", ...names];
    return offeredIn((await run(program, "/nowhere", words)).printed);
  };
  const isCommand = (name: string): boolean => /^[a-z][a-z-]+$/u.test(name);
  const all = (await help(released, "--all")).filter(
    (name) => isCommand(name) && name !== "quorate",
  );
  const members = (await help(released, "member")).filter(
    (name) => isCommand(name) && name !== "quorate",
  );
  assert.ok(all.includes("up") && members.includes("promote"));
  const commands = [[], ...all.map((name) => [name]), ...members.map((name) => ["member", name])];
  const everything = offeredIn((await run(TODAY, "/nowhere", ["help", "--all"])).printed);
  const globalFlags = everything.filter((name) => name.startsWith("-"));
  for (const command of commands) {
    const own = command.length === 0 ? everything : await help(TODAY, ...command);
    const today = new Set([...own, ...globalFlags]);
    const gone = (await help(released, ...command)).filter(
      (name) => !today.has(name) && name !== "quorate",
    );
    assert.deepEqual(gone, [], `quorate ${command.join(" ")}`);
  }
  t.diagnostic(`${commands.length} commands`);
}

/** Each command that prints JSON and needs no second node, in an order in which each has work. */
const COMMANDS = [
  ["put", "key", "1"],
  ["get", "k", "--prefix"],
  ["lease", "grant", "600s"],
  ["lease", "list"],
  ["compact", "1"],
  ["del", "none", "--prefix"],
  ["put", "key", "2", "--if-absent"],
  ["get", "key"],
  ["get", "none"],
  ["del", "key"],
  ["status"],
  ["ps"],
  ["member", "list"],
  ["stop", "n1"],
  ["start"],
  ["restart", "n1"],
  ["pause", "n1"],
  ["resume", "n1"],
  ["kill", "n1"],
  ["up"],
  ["heal"],
  ["up", "-n", "2"],
  ["help", "exit-codes"],
  ["version"],
  ["down", "--purge", "-y"],
  // Without endpoints, it would ask the user's own cluster at the default port.
  ["status", "--endpoints", "127.0.0.1:1"],
] as const;

/**
 * The paths of the fields of `then` that `now` lacks or has with another type. Null matches any
 * type.
 */
function missingFields(then: unknown, now: unknown, path: string): string[] {
  if (then === null || now === null) return [];
  if (Array.isArray(then) && Array.isArray(now)) {
    const [[one], [other]] = [then, now] as [unknown[], unknown[]];
    return one === undefined || other === undefined ? [] : missingFields(one, other, `${path}[]`);
  }
  if (typeof then !== typeof now || Array.isArray(then) !== Array.isArray(now)) return [path];
  if (typeof then !== "object") return [];
  const fields = new Map<string, unknown>(Object.entries(now ?? {}));
  return Object.entries(then).flatMap(([name, value]) =>
    fields.has(name)
      ? missingFields(value, fields.get(name), `${path}.${name}`)
      : [`${path}.${name}`],
  );
}

async function compareJson(t: TestContext, programs: ReleasedPrograms): Promise<void> {
  const { stateHome, basePort } = await LocalQuorate.prepare(t, 1);
  const answersOf = async (program: Program): Promise<Answer[]> => {
    const answers: Answer[] = [];
    for (const command of [["up", "-n", "1", "--base-port", `${basePort}`], ...COMMANDS]) {
      answers.push(await run(program, stateHome, ["-o", "json", ...command]));
    }
    return answers;
  };
  const now = await answersOf(TODAY);
  const then = await answersOf(await loadReleasedCli(programs));
  for (const [at, { code, printed }] of then.entries()) {
    const command = `quorate ${COMMANDS[at - 1]?.join(" ") ?? "up"}`;
    assert.equal(now[at]?.code, code, command);
    const lost = missingFields(JSON.parse(printed), JSON.parse(now[at]?.printed ?? ""), "");
    assert.deepEqual(lost, [], command);
  }
}

/** The client library of a release, on a store at revision 1 that has the key `leased`. */
async function useLibrary(cluster: Daemons, programs: ReleasedPrograms): Promise<void> {
  const ReleasedClient = (await releasedLibrary(programs)).QuorateClient;
  // It has to understand the follower's redirect.
  const { address } = cluster.otherThan(await cluster.waitForLeader());
  const client = new ReleasedClient({ endpoints: [address], timeoutMs: 20_000 });
  try {
    const keys = Array.from({ length: 50 }, (_, at) => `key ${at}`);
    const puts = await Promise.all(keys.map((key) => client.put(key, `of ${key}`)));
    const gets = await Promise.all(keys.map((key) => client.get(key)));
    assert.ok(puts.every(({ created }) => created));
    assert.deepEqual(
      gets.map(({ found }) => [Buffer.from(found?.value ?? []).toString(), found?.modRevision]),
      puts.map(({ revision }, at) => [`of key ${at}`, revision]),
    );
    assert.equal((await client.get("leased")).found?.modRevision, 1);
    const refusal = { code: "conditionFailed", outcome: "notApplied" };
    await assert.rejects(client.put("key 0", "again", { ifRevision: 0 }), refusal);
    assert.equal((await client.delete("key 0")).deleted, true);
    assert.equal((await client.delete("key 0")).deleted, false);
    assert.equal((await client.get("key 0")).found, null);
    await cluster.waitForConvergence();
    for (const node of cluster.nodes) {
      const { nodeId, revision, keyCount } = await client.status(node.address);
      assert.deepEqual([nodeId, revision, keyCount], [node.id, 52, 50]);
    }
  } finally {
    await client.close();
  }
}

async function useTodaysNodes(t: TestContext, programs: ReleasedPrograms): Promise<void> {
  const cluster = await Daemons.start(t, { size: 3 });
  const lease = await cluster.client.grantLease(600_000, { keepAlive: false });
  await cluster.client.txn({ success: [op.put("leased", "1", { lease })] });
  await useLibrary(cluster, programs);

  const released = await loadReleasedCli(programs);
  const quorate = (...args: string[]): Promise<Answer> =>
    run(released, cluster.directory, ["--endpoints", cluster.endpoints.join(","), ...args]);
  assert.equal((await quorate("put", "colour", "blue")).code, 0);
  assert.deepEqual(await quorate("get", "colour"), { code: 0, printed: "blue\n" });
  assert.equal((await quorate("del", "colour")).code, 0);
  assert.equal((await cluster.client.get("colour")).found, null);
  await cluster.waitForConvergence();
  const { code, printed } = await quorate("status");
  assert.equal(code, 0, printed);
  for (const id of cluster.ids) {
    assert.match(printed, new RegExp(`^${id}\tok\t(leader|follower)`, "mu"));
  }
}

/** A local cluster of the release is taken over by today's command, and its export is imported. */
async function takeOverLocalCluster(t: TestContext, programs: ReleasedPrograms): Promise<void> {
  const { stateHome, basePort } = await LocalQuorate.prepare(t, 1);
  const succeed = async (program: Program, ...args: string[]): Promise<string> => {
    const { code, printed } = await run(program, stateHome, args);
    assert.equal(code, 0, printed);
    return printed;
  };
  const released = await loadReleasedCli(programs);
  const file = join(temporaryFolder(t), "export.ndjson");
  await succeed(released, "up", "-n", "1", "--base-port", `${basePort}`);
  await succeed(released, "put", "colour", "blue");
  await succeed(released, "export", file);
  await succeed(TODAY, "status", "--wait", "healthy");
  await succeed(TODAY, "restart", "n1");
  assert.equal(await succeed(TODAY, "get", "colour"), "blue\n");
  await succeed(TODAY, "del", "colour");
  await succeed(TODAY, "import", file);
  assert.equal(await succeed(released, "get", "colour"), "blue\n");
}

/** The release's verifier, archiver and dashboard, each as a process of its own. */
async function useReleasedTools(t: TestContext, programs: ReleasedPrograms): Promise<void> {
  const cluster = await Daemons.start(t, { size: 3 });
  const target = ["--endpoints", cluster.endpoints.join(",")];
  const options = { env: { ...process.env, XDG_STATE_HOME: cluster.directory } };
  const released = (...args: string[]) =>
    promisify(execFile)(process.execPath, [programs.quorate, ...target, ...args], options);
  const archive = join(cluster.directory, "archive");
  const archiver = spawn(process.execPath, [programs.quorate, ...target, "archive", archive], {
    ...options,
    stdio: "ignore",
  });
  const exited = once(archiver, "exit");
  try {
    // On a busy machine it also fails for too few operations, so its exit code says too much.
    const verified = await released("verify", "--duration", "2s").catch(
      (error: { stdout: string }) => error,
    );
    assert.match(verified.stdout, /✓ linearizable[^]*✓ all nodes have[^]*✓ no acknowledged write/u);
    assert.match((await released("dash", "--once")).stdout, /n1[^]*n2[^]*n3/u);
    const { revision } = await cluster.client.txn({ success: [op.put("last", "1")] });
    await until("today's command to find the last write in the archive", async () => {
      const args = ["snapshot", "status", archive, "-o", "json"];
      const { code, printed } = await run(TODAY, cluster.directory, args);
      return code === 0 && printed.includes(`"revision": "${revision}"`);
    });
  } finally {
    archiver.kill("SIGKILL");
    await exited;
  }
}

/** The local cluster of a release that is too old is refused, but can be stopped and started again. */
async function upgradeOldLocalCluster(t: TestContext, programs: ReleasedPrograms): Promise<void> {
  const { stateHome, basePort } = await LocalQuorate.prepare(t, 1);
  const released = await loadReleasedCli(programs);
  await run(released, stateHome, ["up", "-n", "1", "--base-port", `${basePort}`]);
  await run(released, stateHome, ["put", "colour", "blue"]);
  for (const command of [["get", "colour"], ["status"]]) {
    const { code, printed } = await run(TODAY, stateHome, [...command, "--timeout", "1s"]);
    assert.notEqual(code, 0);
    assert.match(printed, /runs version 0\.10\.0.*upgrade every node to 0\.11 first/su);
  }
  for (const command of ["down", "up"]) {
    const { code, printed } = await run(TODAY, stateHome, [command]);
    assert.equal(code, 0, printed);
  }
  assert.deepEqual(await run(TODAY, stateHome, ["get", "colour"]), { code: 0, printed: "blue\n" });
}

for (const [title, body] of [
  ["the current CLI still has every command and flag of that release", compareHelp],
  ["the current CLI keeps every JSON field and exit code of that release", compareJson],
  ["the released client library and CLI work with current nodes", useTodaysNodes],
  ["the released verifier, archiver and dashboard work with current nodes", useReleasedTools],
  [
    "the current CLI can manage that release's local cluster and import its export",
    takeOverLocalCluster,
  ],
] as const) {
  testWithRelease(PREVIOUS_RELEASE, title, body);
}
testWithRelease(
  UNSUPPORTED_RELEASE,
  "the current CLI refuses that release's local cluster until it is stopped and started again",
  upgradeOldLocalCluster,
);
