process.env["TZ"] = "UTC";

import assert from "node:assert/strict";
import { join } from "node:path";
import { describe, it } from "node:test";
import { widthOf } from "../../src/dash/format.ts";
import { mouseTargets } from "../../src/dash/mouse.ts";
import { Narration } from "../../src/dash/narration.ts";
import { frameLines } from "../../src/dash/screens/frame.ts";
import type { ScreenModel } from "../../src/dash/screens/model.ts";
import { selectView } from "../../src/dash/select.ts";
import { driven } from "./driven.ts";
import { SITUATIONS } from "./situations.ts";
import { eventOf, SyntheticCluster } from "./synthetic.ts";

const SIZES = [
  { columns: 80, rows: 24 },
  { columns: 120, rows: 40 },
  { columns: 200, rows: 60 },
] as const;

function draw(model: ScreenModel, size: (typeof SIZES)[number], ascii = false): readonly string[] {
  return frameLines(model, size, { colours: "none", ascii });
}

describe("screens: a cluster under load", () => {
  for (const [name, situation] of Object.entries(SITUATIONS)) {
    it(`${name}: the nodes and speed pages are drawn as they were approved`, (t) => {
      const { press } = situation();
      const pictures = [press("1"), press("4")].flatMap((model) => [
        ...SIZES.map((size) => draw(model, size)),
        draw(model, SIZES[1], true),
      ]);
      const text = pictures.map((lines) => lines.map((line) => line.trimEnd()).join("\n"));
      const path = join(import.meta.dirname, "frames", `loaded-${name}.txt`);
      t.assert.fileSnapshot(`${text.join("\n\n")}\n`, path, { serializers: [String] });
    });
  }

  it("panels fill every page from edge to edge", () => {
    const { press } = SITUATIONS.partitioned();
    for (const key of ["1", "2", "3", "4", "5", "enter", "?"]) {
      for (const size of SIZES) {
        for (const line of draw(press(key), size).slice(2, -4)) {
          assert.match(line, /^[╭│╰].*[╮│╯]$/u);
          assert.equal(widthOf(line), size.columns, line);
        }
      }
    }
  });

  it("the first page shows the diagram and every row for one to nine nodes", () => {
    for (let count = 1; count <= 9; count += 1) {
      const cluster = new SyntheticCluster(Array.from({ length: count }, (_, at) => `n${at + 1}`));
      cluster.report();
      const model = { ...driven().press(), view: selectView(cluster.state, cluster.atMs) };
      for (const size of SIZES.slice(count <= 5 ? 0 : 1)) {
        const text = draw(model, size).join("\n");
        assert.match(text, /─ Cluster[^]*─ Events/u);
        assert.equal(text.match(/│[ ▸] n\d .*[●★] \w+ +7 /gu)?.length, count);
      }
    }
  });

  it("a story has the diagram and the logs above it", () => {
    const narration = new Narration(true);
    narration.hear({ kind: "text", text: "Two nodes believe that they lead." });
    const model = SITUATIONS.partitioned({ narration }).press();
    for (const size of SIZES.slice(1)) {
      assert.match(draw(model, size).join("\n"), /─ Cluster[^]*!!!![^]*─ Story.*\n│ Two nodes/u);
    }
  });

  it("commits do not push other events off the first page", () => {
    const { cluster, screen } = SITUATIONS.healthy();
    for (let at = 0; at < 10; at += 1) {
      cluster.pass(1000);
      const details = { firstIndex: 1046 + at, lastIndex: 1046 + at };
      cluster.events("n2", [eventOf(3 + at, "", { kind: "committed", details })]);
    }
    assert.match(screen(), /leads term 7.*\n.*committed \D*1055/u);
  });

  it("an idle cluster plots no latency, although the leader still reports its last one", () => {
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
        assert.ok(clicks.length >= 6);
        for (const { nodeId, input } of clicks) {
          assert.deepEqual(mouseTargets(input, lines), [{ nodeId }], JSON.stringify(input));
        }
      }
    }
  });
});
