import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { eventually, GENEROUS_MS, until } from "@quorate/testkit/eventually";
import { freePorts } from "@quorate/testkit/free-ports";
import { QUORATED } from "@quorate/testkit/quorated";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { killOnExit } from "@quorate/testkit/process-exit";
import { LocalQuorate } from "./local-quorate.ts";
import { blocksOf } from "./manual.ts";
import { HAS_TMUX, Tmux } from "./tmux.ts";

const skip = HAS_TMUX ? false : "tmux is not installed: no terminal to log to";

/** The terminal that announces the highest term, once that is above `afterTerm`. */
function leaderAmong(terminals: readonly Tmux[], afterTerm: number) {
  const latest = () =>
    terminals
      .map((terminal) => ({
        terminal,
        term: Number(/.*info +leads term (\d+)/su.exec(terminal.text())?.[1]),
      }))
      .filter(({ term }) => term > afterTerm)
      .sort((one, other) => other.term - one.term)[0] ?? null;
  return eventually(`a leader after term ${afterTerm}`, latest, GENEROUS_MS, 200);
}

/** Types a recipe into three shells, and runs its `quorate` commands once. */
async function follow(
  context: TestContext,
  recipe: string,
  nameNode: (text: string, name: string) => string,
) {
  const ports = await freePorts(3);
  const quorate = await LocalQuorate.prepare(context);
  const lines = recipe
    .replaceAll(/:720(\d)/gu, (_, node: string) => `:${ports[Number(node) - 1]}`)
    .replaceAll("npx ", "")
    .split(/(?: &&)?\n */u);
  const commands = lines.filter((line) => /^quorate (?!dash)/u.test(line));
  const script = lines
    .filter((line) => !line.startsWith("quorate "))
    .join("\n")
    .replace("quorated", `'${process.execPath}' '${QUORATED}'`);
  const terminals = ports.map(() =>
    Tmux.start(context, ["bash", "--norc"], {
      columns: 200,
      rows: 200,
      environment: { HISTFILE: "" },
    }),
  );
  const folder = temporaryFolder(context);
  for (const [at, terminal] of terminals.entries()) {
    terminal.type(`cd '${folder}'\n${nameNode(script, `n${at + 1}`).trim()}\n`);
  }
  for (const terminal of terminals) await terminal.shows(/listening, without data/u);
  assert.deepEqual(
    commands.map((command) => command.split(" ")[1]),
    ["init", "put"],
  );
  for (const command of commands) await quorate.succeed(...command.split(" ").slice(1));
  for (const terminal of terminals) await terminal.shows(/ready pid=[^]*(?:leads|follows)/u);
  return { quorate, terminals, ports };
}

async function crash(terminal: Tmux): Promise<void> {
  process.kill(Number(/ready pid=(\d+)/u.exec(terminal.text())?.[1]), "SIGKILL");
  await terminal.shows(/Killed/u);
}

async function stopAll(terminals: readonly Tmux[]): Promise<void> {
  for (const terminal of terminals) {
    terminal.press("C-c");
    await terminal.shows(/info +stopped/u);
    assert.doesNotMatch(terminal.text(), /\{"/u);
  }
}

test(
  "in the recipe of quorated --help, every node comes back after kill -9, Up and Enter",
  { skip },
  async (context) => {
    const help = execFileSync(process.execPath, [QUORATED, "--help"], { encoding: "utf8" });
    const example = help.split("\n\n")[1] ?? "";
    const recipe = example.match(/(?<=^ {4}).*/gmu)?.join("\n") ?? "";
    const { quorate, terminals, ports } = await follow(context, recipe, (text, name) =>
      text.replaceAll(/n1(?= )/gu, name),
    );
    await quorate.succeed("disk", "n1", "--slow", "1ms", "--endpoints", `127.0.0.1:${ports[0]}`);
    for (const [at, terminal] of terminals.entries()) {
      await crash(terminal);
      terminal.press("Up", "Enter");
      await terminal.shows(/Killed[^]*ready pid=[^]*(?:leads|follows)/u);
      assert.match(
        await quorate.succeed("get", "greeting", "--endpoints", `127.0.0.1:${ports[at]}`),
        /hello/u,
      );
    }
    await stopAll(terminals);
  },
);

test(
  "three nodes started by hand log readable failover messages after kill -9 and Ctrl-Z",
  { skip },
  async (context) => {
    const recipe = blocksOf("docs/guides/tour.md#Run nodes by hand", "sh").join("");
    const { terminals } = await follow(context, recipe, (text, name) =>
      text.replace("NAME=n1", `NAME=${name}`),
    );

    const first = await leaderAmong(terminals, 0);
    await crash(first.terminal);
    await leaderAmong(terminals, first.term);
    first.terminal.press("Up", "Enter");
    await first.terminal.shows(/Killed[^]*follows n\d/u);

    const second = await leaderAmong(terminals, first.term);
    second.terminal.press("C-z");
    await leaderAmong(terminals, second.term);
    await second.terminal.shows(/Stopped/u);
    second.terminal.type("fg\n");
    await second.terminal.shows(/Stopped[^]*follows n\d/u);

    await stopAll(terminals);
  },
);

async function startOnStoppedPort(context: TestContext, ...upFlags: string[]): Promise<void> {
  const quorate = await LocalQuorate.prepare(context);
  await quorate.up("-n", "1", ...upFlags);
  await quorate.succeed("down");
  const advice = async (...args: string[]): Promise<string> => {
    const { stdout, stderr } = await quorate.fail(4, ...args);
    return stdout + stderr;
  };
  const whileFree = await advice("status");
  assert.match(whileFree, /n1\tdown.*quorate start n1/u);
  assert.doesNotMatch(whileFree, /other nodes|--endpoints/u);

  const address = `127.0.0.1:${quorate.basePort}`;
  const flags = [
    "--name",
    "n1",
    "--data-dir",
    join(quorate.stateHome, "hand"),
    "--cluster-id",
    "demo",
    "--auto-join",
    "--initial-cluster",
    `n1=${address}`,
  ];
  const node = killOnExit(spawn(process.execPath, [QUORATED, ...flags], { stdio: "ignore" }));
  const exited = once(node, "exit");
  try {
    await until("the node", async () => /other nodes/u.test(await advice("status")));
    const texts = [await advice("init"), await advice("put", "a", "2")];
    await quorate.succeed("init", "--endpoints", address);
    await quorate.succeed("put", "a", "1", "--endpoints", address);
    const dash = await quorate.run(["dash", "--once"]);
    const frame = dash.stdout + dash.stderr;
    assert.doesNotMatch(frame, /term|a=1/iu);
    texts.push(await advice("status"), await advice("put", "a", "2"), frame);
    for (const text of texts) {
      assert.match(text, /other nodes run/iu);
      assert.ok(text.includes(`--endpoints ${address}`), text);
      assert.doesNotMatch(text, /\bdown\b|quorate start/u);
    }
    assert.match(await quorate.succeed("get", "a", "--endpoints", address), /^1$/mu);
  } finally {
    node.kill("SIGKILL");
    await exited;
  }
}

for (const upFlags of [[], ["--secure"]]) {
  test(`commands point to a node that was started on the port of a stopped ${upFlags[0] ?? "plain"} cluster`, (context) =>
    startOnStoppedPort(context, ...upFlags));
}

test("the dashboard points to a secure node on the port of a stopped plain cluster", async (context) => {
  const [plain, secure] = [
    await LocalQuorate.prepare(context),
    await LocalQuorate.prepare(context),
  ];
  await plain.up("-n", "1");
  await plain.succeed("down");
  assert.match((await plain.run(["dash", "--once"])).stdout, /n1 is down/u);
  await secure.succeed("up", "-n", "1", "--secure", "--base-port", String(plain.basePort));
  const { stderr } = await plain.fail(4, "dash", "--once");
  assert.match(stderr, /other nodes run/iu);
  assert.ok(stderr.includes(`--endpoints 127.0.0.1:${plain.basePort}`), stderr);
});

test("a secure cluster's own node, started by hand, still rejects a wrong password as such", async (context) => {
  const quorate = await LocalQuorate.prepare(context);
  await quorate.up("-n", "1", "--secure");
  const pid = /"pid":\s*(\d+)/u.exec(await quorate.succeed("ps", "--output", "json"))?.[1];
  const command = execFileSync("ps", ["-ww", "-o", "args=", "-p", String(pid)], {
    encoding: "utf8",
  });
  const words = command.trim().split(" ");
  const flags = words.slice(words.findIndex((word) => /quorated/u.test(word)) + 1);
  await quorate.succeed("down");
  const restartFlags = flags.filter((flag) => flag !== "--bootstrap");
  const node = killOnExit(
    spawn(process.execPath, [QUORATED, ...restartFlags], { stdio: "ignore" }),
  );
  const exited = once(node, "exit");
  try {
    await until("the node", async () => (await quorate.run(["put", "a", "1"])).code === 0);
    const { stderr } = await quorate.fail(10, "put", "a", "2", "--user", "nobody:wrong");
    assert.doesNotMatch(stderr, /other nodes/u);
  } finally {
    node.kill("SIGKILL");
    await exited;
  }
});
