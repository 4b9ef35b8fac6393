// Continuous integration sets it, and Ink then draws nothing unless told otherwise.
process.env["CI"] = "true";

import assert from "node:assert/strict";
import { once } from "node:events";
import { describe, it, type TestContext } from "node:test";
import {
  type DashOptions,
  type LocalActionResult,
  type LocalActions,
  type LocalNode,
  runDash,
} from "../../src/dash/index.ts";
import { ScriptedNode } from "./scripted-node.ts";
import { eventOf } from "./synthetic.ts";
import { MemoryTerminal } from "./terminal.ts";

const THREE = ["n1", "n2", "n3"];

/** Processes that are scripted nodes of this test: signals close and open their sockets. */
class ScriptedProcesses implements LocalActions {
  readonly calls: string[] = [];
  readonly #nodes: readonly ScriptedNode[];
  readonly #stopped: Set<string> = new Set();

  constructor(nodes: readonly ScriptedNode[]) {
    this.#nodes = nodes;
  }

  list(): Promise<readonly LocalNode[]> {
    const nodes = this.#nodes.map(({ id, address }): LocalNode => {
      const isStopped = this.#stopped.has(id);
      return { id, address, state: isStopped ? "stopped" : "running", pid: isStopped ? null : 7 };
    });
    return Promise.resolve(nodes);
  }

  readonly readDisk: LocalActions["readDisk"] = () => Promise.resolve({ problem: "it has none" });

  async kill(id: string): Promise<LocalActionResult> {
    this.calls.push(`kill ${id}`);
    this.#stopped.add(id);
    await this.#node(id).close();
    return { kind: "done", pid: 7 };
  }

  async start(id: string): Promise<LocalActionResult> {
    this.calls.push(`start ${id}`);
    this.#stopped.delete(id);
    await this.#node(id).open();
    return { kind: "done", pid: 8 };
  }

  restart(id: string): Promise<LocalActionResult> {
    this.calls.push(`restart ${id}`);
    return Promise.resolve({ kind: "done", pid: 9 });
  }

  pause(id: string): Promise<LocalActionResult> {
    this.calls.push(`pause ${id}`);
    return Promise.resolve({ kind: "refused", why: "not on this system", remedy: null });
  }

  resume(id: string): Promise<LocalActionResult> {
    this.calls.push(`resume ${id}`);
    return Promise.resolve({ kind: "done", pid: 7 });
  }

  #node(id: string): ScriptedNode {
    const node = this.#nodes.find((candidate) => candidate.id === id);
    assert.ok(node !== undefined);
    return node;
  }
}

interface RunningDashboard {
  readonly terminal: MemoryTerminal;
  readonly nodes: readonly ScriptedNode[];
  readonly processes: ScriptedProcesses;
  readonly ended: Promise<number | "tour">;
}

interface StartOptions {
  readonly size?: readonly [number, number];
  readonly isTTY?: boolean;
  readonly options?: Partial<DashOptions>;
  readonly prepare?: (nodes: readonly ScriptedNode[]) => Promise<void> | void;
}

async function start(test: TestContext, setting: StartOptions = {}): Promise<RunningDashboard> {
  const nodes = await ScriptedNode.cluster(test, THREE);
  await setting.prepare?.(nodes);
  const [columns, rows] = setting.size ?? [80, 24];
  const terminal = new MemoryTerminal(columns, rows, setting.isTTY ?? true);
  const processes = new ScriptedProcesses(nodes);
  const ended = runDash({
    endpoints: [nodes[0]?.address ?? ""],
    clusterName: "demo",
    localActions: processes,
    rewriteHint: (text) => text,
    once: false,
    plain: false,
    ascii: false,
    noColor: true,
    fps: 30,
    readOnly: false,
    stdin: terminal.stdin,
    stdout: terminal.stdout,
    stderr: terminal.stderr,
    env: { TERM: "xterm-256color" },
    ...setting.options,
  });
  test.after(async () => {
    terminal.press("\u0003");
    await Promise.race([ended, once(AbortSignal.timeout(500), "abort")]);
  });
  return { terminal, nodes, processes, ended };
}

describe("dash: on a terminal", () => {
  it("the dashboard discovers every member from one address, and shows the leader", async (t) => {
    const { terminal } = await start(t);
    await terminal.shows(/HEALTHY {2}3\/3 up/u);
    await terminal.shows(/n2 +★ LEADER/u);
    assert.ok(terminal.isAlternate);
    assert.equal(terminal.lines().length, 24);
  });

  it("pressing q restores the screen and the cursor, says how to stop the nodes, and exits 0", async (t) => {
    const { terminal, ended } = await start(t);
    await terminal.shows(/LEADER/u);
    assert.equal(terminal.isCursorShown, false);
    terminal.press("q");
    assert.equal(await ended, 0);
    await terminal.shows(/The nodes keep running\. Stop them with: quorate down/u);
    assert.equal(terminal.isAlternate, false);
    assert.equal(terminal.isCursorShown, true);
  });

  for (const downCount of [1, 3]) {
    it(`quitting with ${downCount} of 3 nodes down does not say that those keep running`, async (t) => {
      const { terminal, processes, ended } = await start(t);
      await terminal.shows(/HEALTHY {2}3\/3 up/u);
      for (const id of THREE.slice(0, downCount)) {
        await processes.kill(id);
        await terminal.shows(new RegExp(`${id} +✗ down`, "u"));
      }
      terminal.press("q");
      await ended;
      await terminal.settled();
      const farewell = /The nodes.*running/u.exec(terminal.lines().join("\n"))?.[0];
      assert.equal(farewell, downCount === 3 ? undefined : "The nodes that are up keep running");
    });
  }

  it("with other nodes on a stopped cluster's ports, it shows none of their data, and quits silently", async (t) => {
    let local: LocalNode[] = [];
    const localActions = Object.assign(new ScriptedProcesses([]), {
      list: () => Promise.resolve(local),
    });
    const { terminal, ended } = await start(t, {
      options: { localActions },
      prepare: (nodes) => {
        const stopped = { clusterId: "another", state: "stopped", pid: null } as const;
        local = nodes.map(({ id, address }) => ({ id, address, ...stopped }));
      },
    });
    await terminal.shows(/OTHER NODES RUN HERE[^]*This cluster is stopped/u);
    assert.doesNotMatch(terminal.lines().join("\n"), /Events|TERM/u);
    terminal.press("q");
    await ended;
    await terminal.settled();
    assert.doesNotMatch(terminal.lines().join("\n"), /keep running/u);
  });

  it("Ctrl-C quits the dashboard with exit code 0", async (t) => {
    const { terminal, ended } = await start(t);
    await terminal.shows(/LEADER/u);
    terminal.press("\u0003");
    assert.equal(await ended, 0);
  });

  it("after an exception while drawing, the dashboard restores the screen, prints the error and exits 1", async (t) => {
    const onFrame = (frame: number) => {
      if (frame > 3) throw new Error("a fault of this test");
    };
    const { terminal, ended } = await start(t, { options: { onFrame } });
    assert.equal(await ended, 1);
    await terminal.settled();
    assert.equal(terminal.isAlternate, false);
    assert.equal(terminal.isCursorShown, true);
    assert.match(terminal.errors, /the dashboard failed; the nodes keep running/u);
    assert.match(terminal.errors, /a fault of this test/u);
  });

  it("on SIGTERM, the dashboard restores the screen and exits 143", async (t) => {
    const { terminal, ended } = await start(t);
    await terminal.shows(/LEADER/u);
    process.kill(process.pid, "SIGTERM");
    assert.equal(await ended, 143);
    await terminal.settled();
    assert.equal(terminal.isAlternate, false);
    assert.equal(terminal.isCursorShown, true);
  });

  for (const [how, pid] of [
    ["SIGTSTP", process.pid],
    ["Ctrl-Z", 0],
  ] as const) {
    it(`on ${how}, the dashboard restores the terminal before it suspends, and repaints on resuming`, async (t) => {
      const { terminal } = await start(t, { options: { mouse: true } });
      await terminal.shows(/3\/3 up/u);
      const modes = () => [terminal.isAlternate, terminal.hasMouse, !terminal.isCursorShown];
      const stopped = Promise.withResolvers<unknown[]>();
      t.mock.method(process, "kill", (...signal: unknown[]) => {
        terminal.afterOutput(() => stopped.resolve([...signal, ...modes()]));
        return true;
      });
      if (how === "SIGTSTP") process.emit("SIGTSTP");
      else terminal.press("\u001A");
      assert.deepEqual(await stopped.promise, [pid, "SIGTSTP", false, false, false]);
      await terminal.shows(/─ Nodes[^]*q quit/u);
      assert.deepEqual(modes(), [true, true, true]);
      terminal.press("jj");
      await terminal.shows(/▸ n3/u);
    });
  }

  it("on SIGCONT, the dashboard repaints over the shell's output", async (t) => {
    const { terminal } = await start(t);
    await terminal.shows(/3\/3 up/u);
    terminal.stdout.write("\u001B[2J$ fg");
    await terminal.settled();
    process.emit("SIGCONT");
    await terminal.shows(/─ Nodes[^]*q quit/u);
    assert.doesNotMatch(terminal.text(), /\$ fg/u);
  });

  it("the dashboard shows status changes, events and dropped-event notices as they arrive", async (t) => {
    const { terminal, nodes } = await start(t);
    await terminal.shows(/LEADER/u);
    nodes[0]?.change({ currentTerm: 777 });
    await terminal.shows(/n1 .* 777/u);
    nodes[0]?.tell({ type: "StreamEvents", events: [eventOf(2, "voted for n2 in term 7")] });
    await terminal.shows(/· n1 {2}voted for n2 in term 7/u);
    nodes[0]?.tell({ type: "StreamGap", lost: 3 });
    await terminal.shows(/△ n1 {2}dropped 3 events before the dashboard could read them/u);
  });

  it("dashboard: when a stopped node comes back, the node's event stream resumes after the last event received", async (t) => {
    const { terminal, nodes } = await start(t);
    await terminal.shows(/3\/3 up/u);
    const node = nodes[2];
    assert.ok(node !== undefined);
    node.tell({ type: "StreamEvents", events: [eventOf(41, "saw term 7")] });
    await terminal.shows(/saw term 7/u);
    await node.close();
    await terminal.shows(/n3 +✗ down/u);
    await terminal.shows(/✗ n3 {2}is down \(connection refused\)/u);
    await node.open();
    await terminal.shows(/· n3 {2}is back after/u);
    const { bootId } = node.status;
    assert.deepEqual(node.subscriptions.at(-1)?.resume, { bootId, sequence: 41 });
  });

  it("a connected node that stops sending keepalives is shown as silent, not down", async (t) => {
    const { terminal, nodes } = await start(t);
    await terminal.shows(/3\/3 up/u);
    const [, , node] = nodes;
    assert.ok(node !== undefined);
    node.isMute = true;
    await terminal.shows(/n3 +‖ silent/u);
    await terminal.shows(/n1 +● follower/u);
  });

  it("the dashboard redraws when the terminal is resized", async (t) => {
    const { terminal } = await start(t);
    await terminal.shows(/LEADER/u);
    terminal.resize(40, 8);
    await terminal.shows(/^leader n2, term 7, 3\/3 up/u);
    terminal.resize(120, 40);
    await terminal.shows(/Replicated log/u);
    terminal.resize(60, 16);
    await terminal.shows(/^ HEALTHY {2}3\/3 up {2}tolerates 1 {2}leader n2/u);
    assert.equal(terminal.lines().length, 16);
  });
});

describe("dash: key bindings", () => {
  it("pressing x asks for confirmation before killing the selected node", async (t) => {
    const { terminal, processes } = await start(t);
    await terminal.shows(/3\/3 up/u);
    terminal.press("jj");
    await terminal.shows(/▸ n3/u);
    terminal.press("x");
    await terminal.shows(/kill n3 with SIGKILL\? leaves 2\/3 up: tolerates no failure/u);
    terminal.press("a");
    await terminal.shows(/cancelled/u);
    assert.deepEqual(processes.calls, []);
    terminal.press("xy");
    await terminal.shows(/· killed n3 \(pid 7, SIGKILL\); r on n3 starts it again/u);
    await terminal.shows(/n3 +✗ down/u);
    terminal.press("r");
    await terminal.shows(/· started n3 \(pid 8\)/u);
    await terminal.shows(/3\/3 up/u);
    assert.deepEqual(processes.calls, ["kill n3", "start n3"]);
  });

  it("pressing X kills the leader, regardless of the selected node", async (t) => {
    const { terminal, processes } = await start(t);
    await terminal.shows(/3\/3 up/u);
    terminal.press("X");
    await terminal.shows(/kill n2 with SIGKILL, the leader\?/u);
    terminal.press("y");
    await terminal.shows(/killed n2/u);
    assert.deepEqual(processes.calls, ["kill n2"]);
  });

  it("the dashboard shows an error message if pausing a local node is refused", async (t) => {
    const { terminal, processes } = await start(t);
    await terminal.shows(/3\/3 up/u);
    terminal.press("py");
    await terminal.shows(/✗ could not pause n1: not on this system/u);
    assert.deepEqual(processes.calls, ["pause n1"]);
  });

  it("pressing w writes a key and shows its revision", async (t) => {
    const { terminal, nodes } = await start(t);
    await terminal.shows(/3\/3 up/u);
    terminal.press("w");
    await terminal.shows(/write key=value:/u);
    terminal.press("greeting=hello wörld=!\r");
    await terminal.shows(/· wrote greeting \(revision 1041, entry 1048 of term 7/u);
    const puts = nodes.flatMap((node) => node.puts);
    assert.deepEqual(puts, [{ key: "greeting", value: "hello wörld=!" }]);
  });

  it("pressing space freezes the screen and disables actions that change the cluster", async (t) => {
    const { terminal, nodes, processes } = await start(t);
    await terminal.shows(/3\/3 up/u);
    terminal.press(" ");
    await terminal.shows(/■ FROZEN/u);
    nodes[0]?.change({ currentTerm: 888 });
    terminal.press("xy");
    await terminal.shows(/the screen is frozen; press space to return to the live view/u);
    assert.doesNotMatch(terminal.text(), /n1 .* 888/u);
    terminal.press(" ");
    await terminal.shows(/n1 .* 888/u);
    assert.deepEqual(processes.calls, []);
  });

  it("a read-only dashboard refuses to kill nodes or write keys", async (t) => {
    const { terminal, nodes, processes } = await start(t, { options: { readOnly: true } });
    await terminal.shows(/\(x kill\)[^]*\(w write\)/u);
    terminal.press("xyw");
    await terminal.shows(/this dashboard is read-only/u);
    assert.deepEqual(processes.calls, []);
    assert.deepEqual(
      nodes.flatMap((node) => node.puts),
      [],
    );
  });

  it("the dashboard explains why it cannot kill a node that was not started on this machine", async (t) => {
    const { terminal } = await start(t, { options: { localActions: null } });
    await terminal.shows(/3\/3 up[^]*\(x kill\)/u);
    terminal.press("x");
    await terminal.shows(/n1 was not started on this machine by quorate up/u);
  });

  it("pressing ? shows the key bindings, and Escape closes the help", async (t) => {
    const { terminal } = await start(t);
    await terminal.shows(/3\/3 up/u);
    terminal.press("?");
    await terminal.shows(/X +kill the leader with SIGKILL \(asks first\)/u);
    terminal.press("\u001B");
    await terminal.shows(/─ Nodes/u);
  });
});

describe("dash: without a terminal", () => {
  it("without a terminal, the dashboard prints events as lines until SIGTERM", async (t) => {
    const { terminal, nodes, ended } = await start(t, { isTTY: false, size: [120, 24] });
    await terminal.shows(/cluster leader n2, term 7, 3\/3 up/u);
    await nodes[2]?.close();
    await terminal.shows(/ ✗ n3 is down \(connection refused\)/u);
    await terminal.shows(/cluster leader n2, term 7, 2\/3 up.*n3 is down/u);
    process.kill(process.pid, "SIGTERM");
    assert.equal(await ended, 143);
    assert.equal(terminal.errors, "note: the output is not a terminal: printing events as lines\n");
  });

  it("with TERM=dumb, the dashboard prints plain lines", async (t) => {
    const { terminal, ended } = await start(t, { options: { env: { TERM: "dumb" } } });
    await terminal.shows(/cluster leader n2, term 7, 3\/3 up/u);
    assert.equal(terminal.isAlternate, false);
    process.kill(process.pid, "SIGINT");
    assert.equal(await ended, 0);
  });

  it("dash --once prints one frame at the width in COLUMNS and exits 0", async (t) => {
    const options = { once: true, env: { COLUMNS: "100" } };
    const { terminal, ended } = await start(t, { isTTY: false, size: [100, 40], options });
    assert.equal(await ended, 0);
    await terminal.shows(/HEALTHY {2}3\/3 up {2}one more loss is safe {2}leader n2/u);
    assert.equal(terminal.lines().filter((line) => line.includes("─ Nodes")).length, 1);
    assert.doesNotMatch(terminal.text(), /q quit/u);
  });

  for (const [env, sign] of [
    [{ LC_ALL: "C", LANG: "en_US.UTF-8" }, "x"],
    [{ LC_CTYPE: "zh_CN.GBK" }, "x"],
    [{ LC_ALL: "", LANG: "zh_CN.utf8" }, "✗"],
  ] as const) {
    it(`with the locale ${JSON.stringify(env)}, a down node is marked with ${sign}`, async (t) => {
      const { terminal, ended } = await start(t, {
        options: { once: true, env },
        prepare: (nodes) => nodes[2]?.close(),
      });
      assert.equal(await ended, 0);
      await terminal.shows(new RegExp(`n3 +${sign} down`, "u"));
    });
  }

  it("dash --once shows past events in time order", async (t) => {
    // oxlint-disable-next-line no-restricted-properties -- The dashboard hides old events.
    const startedMs = Date.now() - 60_000;
    const { terminal, ended } = await start(t, {
      isTTY: false,
      size: [80, 40],
      options: { once: true },
      prepare: (nodes) => {
        nodes.forEach((node, offset) => {
          const wallMs = startedMs - offset * 1_000;
          node.past = [eventOf(1, "started", { wallMs }), eventOf(2, "saw term 7", { wallMs })];
        });
      },
    });
    assert.equal(await ended, 0);
    await terminal.shows(/n3 {2}started[^]*n2 {2}started[^]*n1 {2}started/u);
  });

  it("dash --once shows a node that is down, and still exits 0", async (t) => {
    const { terminal, ended } = await start(t, {
      isTTY: false,
      size: [80, 40],
      options: { once: true },
      prepare: (nodes) => nodes[2]?.close(),
    });
    assert.equal(await ended, 0);
    await terminal.shows(/✗ down/u);
    await terminal.shows(/△ DEGRADED {2}2\/3 up/u);
  });

  it("dash --once exits 4 when no node replies, and lists the addresses that it tried", async (t) => {
    const { terminal, ended } = await start(t, {
      isTTY: false,
      size: [80, 40],
      options: { once: true, localActions: null },
      prepare: async (nodes) => {
        await Promise.all(nodes.map((node) => node.close()));
      },
    });
    assert.equal(await ended, 4);
    await terminal.shows(/✗ 127\.0\.0\.1:\d+ {2}connection refused/u);
  });
});
