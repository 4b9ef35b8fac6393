import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { fileURLToPath } from "node:url";

import { until } from "@quorate/testkit/eventually";
import { type ClusterStatus, LocalQuorate, PROGRAM } from "./local-quorate.ts";
import { HAS_TMUX, Tmux } from "./tmux.ts";

const skip = HAS_TMUX ? false : "tmux is not installed: no terminal to draw on";
const STANDARD = [80, 24] as const;

/** Starts `quorate dash` in a real terminal, on a healthy three-node cluster. */
async function startDash(context: TestContext, quorate: LocalQuorate): Promise<Tmux> {
  const [columns, rows] = STANDARD;
  const terminal = Tmux.start(context, [process.execPath, PROGRAM, "dash"], {
    columns,
    rows,
    environment: { XDG_STATE_HOME: quorate.stateHome },
  });
  await terminal.shows(/HEALTHY {2}3\/3 up {2}tolerates 1/u);
  return terminal;
}

async function leaderOf(quorate: LocalQuorate): Promise<string> {
  const { leader } = await quorate.status();
  assert.ok(leader !== null);
  return leader;
}

async function assertRestored(terminal: Tmux, exitCode: number): Promise<void> {
  await terminal.shows(new RegExp(`^exit code ${exitCode}$`, "mu"));
  assert.deepEqual(terminal.pane(), { isAlternate: false, isCursorShown: true, hasMouse: false });
}

test("dash: end-to-end tests against a real three-node cluster", async (context) => {
  const quorate = await LocalQuorate.prepare(context);
  await quorate.up();

  await context.test(
    "dash --once: without a terminal, prints a plain frame that shows a down node, and exits 0",
    async () => {
      await quorate.succeed("kill", "n3");
      // If n3 was the leader, the others have an election first.
      await until("n1 and n2 agree on a leader", async () => {
        const { stdout } = await quorate.run(["status", "-o", "json"]);
        const { members } = JSON.parse(stdout) as ClusterStatus;
        return members.filter(({ health }) => health === "ok").length === 2;
      });
      const frame = await quorate.succeed("dash", "--once");
      assert.match(
        frame,
        /^ demo {2}△ DEGRADED {2}2\/3 up {2}tolerates none {2}leader n[12] {2}term \d+/u,
      );
      assert.match(frame, /^ n3 is down \(connection refused\)$/mu);
      assert.match(frame, /n3 +✗ down/u);
      assert.ok(!frame.includes("\u001B"));
      assert.ok(frame.split("\n").every((line) => line.length <= 80));
      await quorate.succeed("start", "n3");
    },
  );

  await context.test(
    "dash: redraws on resize, and restores the terminal when SIGTERM arrives during a prompt",
    { skip },
    async (inner) => {
      const terminal = await startDash(inner, quorate);
      terminal.resize(120, 40);
      await terminal.shows(/Replicated log/u);
      terminal.resize(60, 16);
      await terminal.shows(/^ HEALTHY[^\n]*\n╭─ Nodes ─.*╮$/mu);
      terminal.resize(40, 8);
      await terminal.shows(/^leader n\d, term \d+, 3\/3 up/u);
      terminal.resize(...STANDARD);
      await terminal.shows(/n\d +★ LEADER/u);
      terminal.press("w");
      terminal.type("half=a");
      await terminal.shows(/write key=value: half=a/u);
      process.kill(terminal.pid, "SIGTERM");
      await assertRestored(terminal, 143);
    },
  );

  await context.test(
    "dash: after an error while drawing, restores the terminal and prints the error",
    { skip },
    async (inner) => {
      const program = fileURLToPath(new URL("./crashing-dash.ts", import.meta.url));
      const address = `127.0.0.1:${quorate.basePort}`;
      const command = [process.execPath, "--conditions=@quorate/source", program, address];
      const terminal = Tmux.start(inner, command, { columns: 100, rows: 30, environment: {} });
      await assertRestored(terminal, 1);
      assert.match(terminal.text(), /the dashboard failed; the nodes keep running/u);
      assert.match(terminal.text(), /a fault of this test/u);
    },
  );

  await context.test(
    "dash: keyboard and mouse can browse data, inject faults and rewind on a real cluster",
    { skip },
    async (inner) => {
      await quorate.succeed("put", "colour", "teal");
      const terminal = await startDash(inner, quorate);
      const after = async (keys: string, pattern: RegExp): Promise<void> => {
        terminal.press(...keys.split(" "));
        await terminal.shows(pattern);
      };
      await after("2", /yes +n1 n2 n3 +put colour=teal/u);
      assert.ok(terminal.pane().hasMouse);
      terminal.type("\u001B[<0;50;23M");
      await terminal.shows(/colour +\d+ +1 +teal/u);
      await after("1 x y", /n1 +✗ down[^]*r start/u);
      await after("r", /HEALTHY[^]*started n1/u);
      // If n1 is the leader, it is cut off, then deposed, and only then cut off for good.
      await after(
        "P Right Enter",
        /leader n[23].*\n Partitioned: \{n1\} \| \{n2 n3\}[^]*n1 +≠ cut off/u,
      );
      await after("m H y", /HEALTHY[^]*Healed/u);
      await after("c", /n1 +cut off→/u);
      await after("1 Home", /■ FROZEN.* 1\/\d+/u);
      await after("Right", /■ FROZEN.* 2\/\d+/u);
      terminal.press("q");
      await assertRestored(terminal, 0);
    },
  );

  await context.test(
    "dash: Ctrl-C, SIGINT, SIGHUP and SIGQUIT restore the terminal",
    { skip },
    async (inner) => {
      for (const signal of [0, 1, 2, 3]) {
        const terminal = await startDash(inner, quorate);
        if (signal === 0) terminal.press("C-c");
        else process.kill(terminal.pid, signal);
        await assertRestored(terminal, signal === 0 ? 0 : 128 + signal);
      }
    },
  );

  await context.test(
    "dashboard: the kill, start, pause and write shortcuts act on real nodes",
    { skip },
    async (inner) => {
      const terminal = await startDash(inner, quorate);
      terminal.press("j", "j");
      await terminal.shows(/▸ n3/u);
      const { pid } = quorate.runFile("n3");
      terminal.press("x");
      await terminal.shows(/kill n3 with SIGKILL.*leaves 2\/3 up: tolerates no failure/u);
      terminal.press("y");
      await terminal.shows(new RegExp(`· killed n3 \\(pid ${pid}, SIGKILL\\)`, "u"));
      await terminal.shows(/n3 +✗ down/u);
      terminal.press("r");
      await terminal.shows(/· started n3/u);
      await terminal.shows(/HEALTHY {2}3\/3 up/u);
      assert.notEqual(quorate.runFile("n3").pid, pid);
      terminal.press("p", "y");
      await terminal.shows(/· paused n3/u);
      await terminal.shows(/n3 +‖ (?:paused|silent)/u);
      terminal.press("p");
      await terminal.shows(/· resumed n3/u);
      await terminal.shows(/HEALTHY {2}3\/3 up/u);
      terminal.press("w");
      await terminal.shows(/write key=value:/u);
      terminal.type("greeting=hello=world");
      terminal.press("Enter");
      await terminal.shows(/· wrote greeting \(revision 2, /u);
      assert.equal(await quorate.succeed("get", "greeting"), "hello=world\n");
      terminal.press("q");
      await assertRestored(terminal, 0);
      assert.match(terminal.text(), /The nodes keep running\. Stop them with: npx quorate down/u);
      assert.equal(quorate.livingProcesses().length, 3);
    },
  );

  await context.test(
    "dash: after the leader gets SIGKILL, shows that node as down and shows the new leader",
    { skip },
    async (inner) => {
      const terminal = await startDash(inner, quorate);
      assert.equal(terminal.pane().isAlternate, true);
      const killed = await leaderOf(quorate);
      await terminal.shows(new RegExp(`${killed} +★ LEADER`, "u"));
      process.kill(quorate.runFile(killed).pid, "SIGKILL");
      const others = ["n1", "n2", "n3"].filter((id) => id !== killed).join("|");
      const downMs = await terminal.shows(new RegExp(`${killed} +✗ down`, "u"));
      const leaderMs = await terminal.shows(new RegExp(`(?:${others}) +★ LEADER`, "u"));
      inner.diagnostic(
        `down after ${Math.round(downMs)} ms, leader ${Math.round(leaderMs)} ms later`,
      );
      await terminal.shows(/△ DEGRADED {2}2\/3 up {2}tolerates none/u);
      await terminal.shows(
        new RegExp(`${killed} {2}crashed; n\\d leads term \\d+ after [\\d.]+ m?s`, "u"),
      );
      // The page of events keeps the details. A split vote can push them off any screen, so filter.
      terminal.type("/down !detected");
      terminal.press("Enter");
      await terminal.shows(new RegExp(`✗ ${killed} {2}is down \\(connection refused\\)`, "u"));
      terminal.press("Escape");
      await terminal.shows(/╭─ Nodes/u);
      terminal.type("/leads votes");
      terminal.press("Enter");
      await terminal.shows(/· n\d {2}leads term \d+ with 2 of 3 votes/u);
    },
  );
});

test("dash --once: exits 4 if no node is reachable", async (context) => {
  const quorate = await LocalQuorate.prepare(context);
  const address = `127.0.0.1:${quorate.basePort}`;
  const { stdout } = await quorate.fail(4, "--endpoints", address, "dash", "--once");
  assert.match(stdout, new RegExp(`✗ ${address} {2}connection refused`, "u"));
});
