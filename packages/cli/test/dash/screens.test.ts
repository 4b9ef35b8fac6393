import assert from "node:assert/strict";
import { join } from "node:path";
import { describe, it, type TestContext } from "node:test";
import { stripVTControlCharacters } from "node:util";
import { widthOf } from "../../src/dash/text/format.ts";
import { NO_LOOKUPS } from "../../src/dash/controls/lookups.ts";
import { mouseTargets } from "../../src/dash/controls/mouse.ts";
import { frameLines } from "../../src/dash/screens/frame.ts";
import type { ScreenModel, ScreenSize } from "../../src/dash/screens/model.ts";
import { startPlayback } from "../../src/dash/controls/playback.ts";
import { afterFailover, driven } from "./driven.ts";
import { ELECTION, WRITE } from "./sample-episodes.ts";
import { SITUATIONS } from "./situations.ts";
import { eventOf, SyntheticCluster } from "./synthetic.ts";

const SIZES = [
  { columns: 80, rows: 24 },
  { columns: 120, rows: 40 },
  { columns: 200, rows: 60 },
] as const;

function draw(model: ScreenModel, size: ScreenSize, ascii = false): readonly string[] {
  return frameLines(model, size, { colours: "none", ascii });
}

function assertGolden(
  t: TestContext,
  name: string,
  pictures: readonly (readonly string[])[],
): void {
  const text = pictures.map((lines) => lines.map((line) => line.trimEnd()).join("\n"));
  const path = join(import.meta.dirname, "frames", `${name}.txt`);
  t.assert.fileSnapshot(`${text.join("\n\n")}\n`, path, { serializers: [String] });
}

/**
 * The screen at each size and once in ASCII, without colours. Also checks that colours do not
 * change the text.
 */
function picturesOf(model: ScreenModel): (readonly string[])[] {
  const pictures = SIZES.map((size) => draw(model, size));
  const coloured = SIZES.map((size) => frameLines(model, size, { colours: "256", ascii: false }));
  assert.deepEqual(
    coloured.map((lines) => lines.map((line) => stripVTControlCharacters(line))),
    pictures,
  );
  return [...pictures, draw(model, SIZES[1], true)];
}

describe("dashboard screens: replays of elections and writes", () => {
  const replays = [
    ["slow-motion", ELECTION, 5, { mode: "slow" }],
    ["slow-motion-write", WRITE, 3, { mode: "slow" }],
    ["sequence", ELECTION, 3, { page: "sequence" }],
  ] as const;
  for (const [name, episode, step, ui] of replays) {
    it(`the ${name} replay screen matches its golden file`, (t) => {
      const model = afterFailover().press();
      const playback = { ...startPlayback(episode), step, stepProgress: 0.45 };
      const pictures = picturesOf({ ...model, ui: { ...model.ui, ...ui, playback } });
      assertGolden(t, name, episode === WRITE ? pictures.slice(0, 1) : pictures);
    });
  }
});

describe("dashboard screens: a cluster under load", () => {
  for (const [name, situation] of Object.entries(SITUATIONS)) {
    it(`${name} cluster: the nodes and speed pages match their golden file`, (t) => {
      const { press } = situation();
      assertGolden(t, `loaded-${name}`, [press("1"), press("4")].flatMap(picturesOf));
    });
  }

  it("a tall, narrow screen matches its golden file, with the diagram above the table", (t) => {
    const cluster = SyntheticCluster.healthy(["n1", "n2", "n3"]);
    const model = { ...driven().press(), view: cluster.view() };
    assertGolden(t, "tall", [draw(model, { columns: 80, rows: 50 })]);
  });

  it("panels fill every page from edge to edge", () => {
    const { press } = SITUATIONS.partitioned();
    for (const key of ["1", "2", "3", "4", "5", "enter", "?"]) {
      for (const size of SIZES) {
        for (const line of draw(press(key), size).slice(2, -3)) {
          assert.match(line, /^[╭│╰].*[╮│╯]$/u);
          assert.equal(widthOf(line), size.columns, line);
        }
      }
    }
  });

  it("the dashboard's first page fits one row per node, and the diagram where it has boxes, for clusters of one to nine nodes", () => {
    for (let count = 1; count <= 9; count += 1) {
      const cluster = new SyntheticCluster(Array.from({ length: count }, (_, at) => `n${at + 1}`));
      cluster.report();
      const model = { ...driven().press(), view: cluster.view() };
      for (const size of SIZES.slice(count <= 5 ? 0 : 1)) {
        const text = draw(model, size).join("\n");
        assert.match(text, /─ Nodes[^]*─ Events/u);
        assert.equal(text.includes("─ Cluster"), count <= 4 || size.columns > 80);
        assert.equal(text.match(/│[ ▸] n\d .*[●★] \w+ +7 /gu)?.length, count);
      }
    }
  });

  it("dashboard: commit events do not push other events off the overview page", () => {
    const { cluster, screen } = SITUATIONS.healthy();
    for (let at = 0; at < 10; at += 1) {
      cluster.pass(1000);
      const details = { firstIndex: 1046 + at, lastIndex: 1046 + at };
      cluster.events("n2", [eventOf(3 + at, "", { kind: "committed", details })]);
    }
    assert.match(screen(), /leads term 7/u);
    assert.doesNotMatch(screen(), /cluster committed/u);
  });

  it("the overview page leaves connections to the page of events, but shows a warning about one", () => {
    const { cluster, screen } = SITUATIONS.healthy();
    for (const id of ["n1", "n3", "n4", "n5"]) {
      const connected = [1, 2].map((at) =>
        eventOf(at, `connected ${at}`, { kind: "peerConnected" }),
      );
      cluster.events(id, connected);
    }
    cluster.events("n5", [eventOf(3, "found n1", { kind: "peerConnected", severity: "warning" })]);
    cluster.pass(250);
    assert.match(screen(), /│.*leads term 7.*\n.*found n1/u);
  });

  for (const [release, filesLost] of [
    ["this release", { kind: "filesLost" }],
    ["0.11", { kind: "persistSlow", details: { eventName: "filesLost" } }],
  ] as const) {
    it(`dashboard: an event of ${release} about lost data files is not merged with the slow-disk events before it`, () => {
      const { cluster, screen } = SITUATIONS.healthy();
      cluster.events("n1", [
        eventOf(1, "slow 1", { kind: "persistSlow" }),
        eventOf(2, "slow 2", { kind: "persistSlow" }),
        eventOf(3, "lost its files", filesLost),
      ]);
      cluster.pass(250);
      assert.match(screen(), /slow 1 \(\+1 similar\).*\n.*lost its files/u);
    });
  }

  it("the dashboard's keys page shows 'loading' until the keys have been fetched", () => {
    const lookups = { ...NO_LOOKUPS, nodeId: "n1", entries: [] };
    const lines = draw({ ...driven().press("5"), lookups }, SIZES[0]);
    assert.match(lines.join("\n"), /312 total.*\n│ loading/u);
  });

  it("the partition editor opens with the sides of the current partition", () => {
    const { press, screen } = SITUATIONS.partitioned();
    press("P");
    assert.match(screen(), /\{n3 n4 n5\} keeps its leader/u);
  });

  it("the speed page shows a commit latency only for the leader", () => {
    const { cluster, press } = SITUATIONS.healthy();
    cluster.report(["n1"], { commitP50Ms: 3.5, commitP99Ms: 21 });
    assert.match(draw(press("4"), SIZES[0]).join("\n"), /n1 +- .*\n.*n2 +\d/u);
  });

  it("dashboard: when the cluster is idle, the latency graph is empty, even though the leader still reports an old latency", () => {
    const { cluster, press } = SITUATIONS.healthy();
    assert.doesNotMatch(draw(press("4"), SIZES[1]).join("\n"), /no commits/u);
    cluster.pass(31_000);
    assert.match(draw(press(), SIZES[1]).join("\n"), /Commit, ms ─+ p50 \d[^]*no commits/u);
  });

  it("a click on a name selects that node, in the diagram, the table and the logs", () => {
    const model = SITUATIONS.healthy().press();
    for (const ascii of [false, true]) {
      for (const size of SIZES) {
        const lines = draw(model, size, ascii);
        const clicks = lines.flatMap((line, row) =>
          [...line.matchAll(/n[135]/gu)]
            .filter(() => !line.includes("votes"))
            .map(({ 0: nodeId, index }) => ({
              nodeId,
              input: `\u001B[<0;${index + 1};${row + 1}M`,
            })),
        );
        assert.ok(clicks.length >= (size.columns === 80 ? 3 : 9));
        for (const { nodeId, input } of clicks) {
          assert.deepEqual(mouseTargets(input, lines), [{ nodeId }], JSON.stringify(input));
        }
      }
    }
  });
});
