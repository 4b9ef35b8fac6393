import assert from "node:assert/strict";
import { join } from "node:path";
import { describe, it } from "node:test";
import { stripVTControlCharacters } from "node:util";
import type { Permissions } from "../../src/dash/controls/actions.ts";
import { widthOf } from "../../src/dash/text/format.ts";
import { NO_LOOKUPS } from "../../src/dash/controls/lookups.ts";
import { type DrawingStyle, frameLines } from "../../src/dash/screens/frame.ts";
import type { ScreenModel } from "../../src/dash/screens/model.ts";
import { INITIAL_UI, type UiState } from "../../src/dash/controls/ui-state.ts";
import { afterFailover, busySecond, deadLeader, driven } from "./driven.ts";
import { MemoryTerminal } from "./terminal.ts";
import { cutFrom, eventOf, statusOf, SyntheticCluster } from "./synthetic.ts";

const SIZES = [
  [79, 23],
  [80, 24],
  [81, 25],
  [60, 15],
  [60, 16],
  [40, 8],
  [120, 40],
  [200, 60],
] as const;

const PLAIN: DrawingStyle = { colours: "none", ascii: false };
const LOCAL: Permissions = { readOnly: false, hasLocalActions: true, isFrozen: false };
const FIVE = ["n1", "n2", "n3", "n4", "n5"];

const CONTENTS = {
  ...NO_LOOKUPS,
  nodeId: "n2",
  entries: [1045, 1046, 1047].map((index) => ({
    index,
    term: 7,
    kind: "put",
    text: `put k=${index}`,
  })),
  keys: [
    {
      key: "k",
      keyBytes: Buffer.from("k"),
      modRevision: 1040,
      version: 3,
      value: "1045 \u001B[2J",
    },
  ],
};

function modelOf(cluster: SyntheticCluster, ui: Partial<UiState> = {}): ScreenModel {
  const view = cluster.view();
  return {
    view,
    ui: { ...INITIAL_UI, ...ui },
    selected: view.rows[1] ?? null,
    lookups: NO_LOOKUPS,
    rewindPosition: "1/1",
    permissions: LOCAL,
    clusterName: "demo",
    rewriteCommands: (text) => text,
    hasKeyboard: true,
  };
}

function runLocally(cluster: SyntheticCluster): void {
  const nodes = cluster.ids.map((id, at) => ({
    id,
    address: `127.0.0.1:700${at + 1}`,
    state: "running" as const,
    pid: 48_000 + at,
  }));
  cluster.input({ kind: "local", nodes });
}

/** Each state that must be told apart, made from what nodes would have sent. */
const STATES: Readonly<Record<string, () => ScreenModel>> = {
  healthy: () => {
    const cluster = new SyntheticCluster(FIVE);
    runLocally(cluster);
    cluster.report();
    cluster.receive("n1", {
      kind: "delta",
      changed: {
        commitIndex: 1044,
        lastLogIndex: 1046,
        logTail: [
          { term: 6, count: 33 },
          { term: 7, count: 15 },
        ],
      },
    });
    cluster.events("n1", [
      eventOf(1, "voted for n2 in term 7", { kind: "voteGranted" }),
      eventOf(2, "", { kind: "committed", details: { firstIndex: 1041, lastIndex: 1045 } }),
    ]);
    cluster.events("n2", [
      eventOf(1, "leads term 7 with 3 of 5 votes (n1 n2 n4), 14 ms", { severity: "good" }),
    ]);
    cluster.pass(5_000);
    return modelOf(cluster);
  },
  election: () => {
    const cluster = SyntheticCluster.healthy(FIVE);
    cluster.report(FIVE, {
      role: "follower",
      leaderId: null,
      electionTimerLeft: 0.2,
      currentTerm: 8,
      votedFor: "n3",
    });
    cluster.report(["n3"], { role: "candidate", votesGranted: 2, currentTerm: 8, votedFor: "n3" });
    cluster.report(["n4"], { role: "preCandidate", votesGranted: 1, currentTerm: 7 });
    cluster.pass(1_250);
    return modelOf(cluster);
  },
  down: () => {
    const cluster = new SyntheticCluster(FIVE);
    runLocally(cluster);
    cluster.report();
    cluster.refuse("n5");
    cluster.pass(12_000);
    const message = { severity: "good", text: "killed n5 (pid 48213, SIGKILL)" } as const;
    return modelOf(cluster, { message });
  },
  paused: () => {
    const cluster = SyntheticCluster.healthy(FIVE);
    cluster.end("n4", "unreachable", "no answer in time");
    cluster.pass(6_000, ["n3", "n4"]);
    return modelOf(cluster);
  },
  "no-quorum": () => {
    const cluster = SyntheticCluster.healthy(FIVE);
    cluster.refuse("n2");
    cluster.refuse("n3");
    cluster.refuse("n5");
    cluster.report(["n1"], {
      role: "candidate",
      votesGranted: 2,
      currentTerm: 12,
      votedFor: "n1",
      leaderId: null,
    });
    cluster.report(["n4"], { role: "follower", currentTerm: 12, votedFor: "n1", leaderId: null });
    cluster.pass(4_000);
    return modelOf(cluster);
  },
  "two-leaders": () => {
    const cluster = SyntheticCluster.healthy(FIVE);
    const logTail = [
      { term: 6, count: 33 },
      { term: 7, count: 14 },
      { term: 8, count: 2 },
    ];
    const newTerm = {
      currentTerm: 8,
      votedFor: "n4",
      leaderId: "n4",
      lastLogTerm: 8,
      commitIndex: 1047,
      logTail,
    };
    cluster.report(["n3", "n5"], newTerm);
    cluster.report(["n4"], { ...newTerm, role: "leader", electionTimerLeft: null });
    cluster.pass(1_000);
    return modelOf(cluster);
  },
  partition: () => {
    const { cluster, press } = driven();
    cluster.report(["n4", "n5"], { faults: cutFrom("n1", "n2", "n3"), leaderId: null });
    return press();
  },
  snapshot: () => {
    const { cluster, press } = driven();
    cluster.report(FIVE, {
      snapshotIndex: 1040,
      firstLogIndex: 1038,
      logTail: [{ term: 7, count: 10 }],
    });
    cluster.report(["n5"], {
      lastLogIndex: 1030,
      commitIndex: 1030,
      lastApplied: 1030,
      logTail: [{ term: 6, count: 256 }],
    });
    return press();
  },
  busy: () => {
    const { cluster, press } = driven();
    for (let second = 0; second < 14; second += 1) busySecond(cluster, second, second < 10 ? 7 : 8);
    return press();
  },
  history: () => afterFailover().press("[", "left"),
  compare: () => afterFailover().press("m", "home", "c"),
  events: () => afterFailover().press("3"),
  speed: () => afterFailover().press("4"),
  editor: () => driven().press("P", "right", "down", "right"),
  "dead-node": () => deadLeader().press("down", "enter"),
  node: () => ({ ...driven().press("down", "enter"), lookups: CONTENTS }),
  log: () => ({ ...driven().press("down", "2"), lookups: CONTENTS }),
  keys: () => ({ ...driven().press("down", "5"), lookups: CONTENTS }),
  unreachable: () => {
    const cluster = new SyntheticCluster(["n1"]);
    cluster.end("n1", "refused", "connection refused");
    return modelOf(cluster);
  },
  asking: () => {
    const question = "kill n2 with SIGKILL, the leader? leaves 4/5 up: 1 more loss is safe";
    const confirmation = { task: { kind: "kill", nodeId: "n2" }, question } as const;
    return healthyWith({ mode: "confirm", confirmation });
  },
  writing: () => healthyWith({ mode: "write", typedText: "hello=world" }),
  help: () => healthyWith({ mode: "help" }),
};

function healthyWith(ui: Partial<UiState>): ScreenModel {
  return { ...(STATES["healthy"]?.() ?? assert.fail()), ui: { ...INITIAL_UI, ...ui } };
}

function assertFits(lines: readonly string[], columns: number, rows: number): void {
  assert.ok(lines.length <= rows, `${lines.length} lines in ${rows} rows`);
  for (const line of lines) {
    const width = widthOf(stripVTControlCharacters(line));
    assert.ok(width <= columns, `${width} columns in ${columns}: ${line}`);
  }
}

/** Further pages are approved at the smallest size and the two usual ones. */
const PAGES = ["compare", "events", "speed", "editor", "node", "dead-node", "log", "keys"];
const COLOURED: DrawingStyle = { colours: "256", ascii: false };

describe("dashboard screens: golden files, rendered by a terminal emulator", () => {
  const cases = Object.entries(STATES).flatMap(([name, model]) => [
    { name, model, style: COLOURED },
    ...(name === "down" ? [{ name: "ascii", model, style: { ...COLOURED, ascii: true } }] : []),
    ...(name === "two-leaders" ? [{ name: "no-color", model, style: PLAIN }] : []),
  ]);
  for (const { name, model: make, style } of cases) {
    it(`the ${name} screen matches its golden file at every terminal size`, async (t) => {
      const model = make();
      const pictures = [];
      for (const [columns, rows] of SIZES) {
        if (PAGES.includes(name) && ![15, 24, 40].includes(rows)) continue;
        const lines = frameLines(model, { columns, rows }, style);
        assertFits(lines, columns, rows);
        const terminal = new MemoryTerminal(columns, rows);
        terminal.stdout.write(lines.join("\n"));
        await terminal.settled();
        pictures.push(
          [`${columns}x${rows}`, ...terminal.lines().map((line) => line.trimEnd())].join("\n"),
        );
      }
      const path = join(import.meta.dirname, "frames", `${name}.txt`);
      t.assert.fileSnapshot(`${pictures.join("\n\n")}\n`, path, { serializers: [String] });
    });
  }
});

describe("dashboard screens: colour, plain and ASCII output show the same content", () => {
  for (const [name, make] of Object.entries(STATES)) {
    it(`the ${name} screen has the same text with and without colours`, () => {
      const model = make();
      for (const [columns, rows] of SIZES) {
        const size = { columns, rows };
        const plain = frameLines(model, size, PLAIN);
        const coloured = frameLines(model, size, COLOURED);
        assertFits(coloured, columns, rows);
        assert.deepEqual(coloured.map(stripVTControlCharacters), plain);
        assert.notDeepEqual(coloured.length > 8 ? coloured : ["x"], plain);
      }
    });

    it(`the ${name} screen has the same line widths in ASCII mode`, () => {
      const model = make();
      for (const [columns, rows] of SIZES) {
        const plain = frameLines(model, { columns, rows }, PLAIN);
        const ascii = frameLines(model, { columns, rows }, { colours: "none", ascii: true });
        assert.match(ascii.join("\n"), /^[\n -~]*$/u);
        assert.deepEqual(ascii.map(widthOf), plain.map(widthOf));
      }
    });
  }

  it("no-colour frames have no escape sequence at all, not even bold", () => {
    for (const model of Object.values(STATES)) {
      const text = frameLines(model(), { columns: 120, rows: 40 }, PLAIN).join("\n");
      assert.ok(!text.includes("\u001B"));
    }
  });

  it("dashboard: every node state stays distinguishable in ASCII mode", () => {
    const style: DrawingStyle = { colours: "none", ascii: true };
    const glyphs = new Set<string>();
    for (const name of ["healthy", "election", "down", "paused", "two-leaders"]) {
      const model = STATES[name]?.();
      assert.ok(model !== undefined);
      for (const line of frameLines(model, { columns: 80, rows: 24 }, style)) {
        const match = /\|[ >] n\d +(?<glyph>\S) (?<word>LEADER|\w+)/u.exec(line);
        if (match?.groups !== undefined) {
          glyphs.add(`${match.groups["glyph"]} ${match.groups["word"]}`);
        }
      }
    }
    assert.deepEqual([...glyphs].toSorted(), [
      "* LEADER",
      "* deposed",
      "= silent",
      "? lost",
      "c cand",
      "o follower",
      "p pre",
      "x down",
    ]);
  });
});

describe("dashboard screens: terminal sizes and untrusted text", () => {
  it("every dashboard screen fits terminals from 1x1 to 200x60", () => {
    // Each state begins at other sizes, so that together they meet more of them.
    for (const [at, make] of Object.values(STATES).entries()) {
      const model = make();
      for (let columns = 1 + at; columns <= 200; columns += 17) {
        for (let rows = 1 + at; rows <= 60; rows += 9) {
          assertFits(frameLines(model, { columns, rows }, PLAIN), columns, rows);
        }
      }
    }
  });

  it("the leader and the selected node stay visible when there are more nodes than rows", () => {
    const ids = Array.from({ length: 9 }, (_, at) => `n${at + 1}`);
    const cluster = SyntheticCluster.healthy(ids);
    const model = modelOf(cluster);
    const selected = model.view.rows[8] ?? null;
    const size = { columns: 80, rows: 16 };
    const lines = frameLines({ ...model, selected }, size, PLAIN);
    assert.ok(lines.some((line) => line.includes("★ LEADER")));
    assert.ok(lines.some((line) => line.startsWith("│▸ n9")));
    assert.ok(!lines.some((line) => line.includes(" n1 ")));
  });

  it("control characters in events and messages do not reach the terminal", () => {
    const cluster = SyntheticCluster.healthy(["n1", "n2"]);
    cluster.events("n1", [eventOf(1, "evil \u001B[2J\u009B31m\u202Etext\r\n")]);
    cluster.pass(250);
    const text = "wrote \u001B]0;title\u0007";
    const model = modelOf(cluster, { message: { severity: "good", text } });
    const lines = frameLines(model, { columns: 80, rows: 24 }, PLAIN);
    assert.match(lines.join("\n"), /evil \?\[2J\?31m\?text\?\?/u);
    assert.doesNotMatch(lines.join(""), /[\p{Cc}\p{Cf}]/u);
  });

  it("control characters in addresses and connection errors do not reach the terminal", () => {
    const wild = "\u001B[2J";
    const cluster = new SyntheticCluster([]);
    const address = `a${wild}:7001`;
    cluster.input({ kind: "watch", address, nodeId: null });
    const problem = { verdict: "refused", text: `refused ${wild}` } as const;
    const report = { kind: "ended", problem, retryAtMs: cluster.atMs } as const;
    cluster.input({ kind: "link", address, report });
    const size = { columns: 140, rows: 40 };
    const unreachable = frameLines(modelOf(cluster), size, PLAIN).join("");
    assert.match(unreachable, /a\?\[2J:7001 {2}refused \?\[2J/u);
    cluster.input({ kind: "watch", address: `b${wild}:7001`, nodeId: "n1" });
    const status = statusOf("n1", ["n1", "n2"], { address });
    cluster.input({ kind: "link", address, report: { kind: "state", status } });
    cluster.input({ kind: "watch", address: "c:7001", nodeId: "n2" });
    cluster.input({ kind: "link", address: "c:7001", report });
    const table = frameLines(modelOf(cluster), size, PLAIN).join("");
    assert.doesNotMatch(unreachable + table, /\p{Cc}/u);
  });
});
