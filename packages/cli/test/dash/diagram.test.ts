import assert from "node:assert/strict";
import { join } from "node:path";
import { describe, it } from "node:test";
import { stripVTControlCharacters } from "node:util";
import * as fc from "fast-check";
import { sampled } from "@quorate/testkit/scale";
import { Canvas, cellAt } from "../../src/dash/diagram/canvas.ts";
import { diagramLines } from "../../src/dash/diagram/draw.ts";
import { layOut } from "../../src/dash/diagram/layout.ts";
import { labelLinks } from "../../src/dash/diagram/links.ts";
import { pathBetween } from "../../src/dash/diagram/path.ts";
import type { Scene } from "../../src/dash/diagram/scene.ts";
import { widthOf } from "../../src/dash/text/format.ts";
import { toAscii } from "../../src/dash/text/ascii.ts";
import { createPaint } from "../../src/dash/text/paint.ts";
import { anyScene, sceneOf, SCENES } from "./scenes.ts";

const SIZES = [
  { columns: 40, rows: 14 },
  { columns: 72, rows: 20 },
  { columns: 118, rows: 30 },
] as const;

describe("diagram: golden files", () => {
  for (const [name, scene] of Object.entries(SCENES)) {
    it(`the ${name} diagram matches its golden file, with and without colours`, (t) => {
      const pictures = SIZES.map((size) => {
        const plain = diagramLines(scene, size, createPaint("none")) ?? [];
        const painted = diagramLines(scene, size, createPaint("256"));
        assert.deepEqual(
          painted?.map((line) => stripVTControlCharacters(line)),
          plain,
        );
        return [`${size.columns}x${size.rows}`, ...plain];
      });
      const ascii = pictures[1]?.map(toAscii) ?? [];
      assert.doesNotMatch(ascii.join(""), /\?/u);
      const text = [...pictures.flat(), ...ascii].map((line) => `${line.trimEnd()}\n`).join("");
      const path = join(import.meta.dirname, "diagrams", `${name}.txt`);
      t.assert.fileSnapshot(text, path, { serializers: [String] });
    });
  }
});

it("diagram: a label never takes the place of an arrowhead", () => {
  const [towards] = sceneOf(3).nodes;
  assert.ok(towards !== undefined);
  for (let gap = 1; gap < 20; gap++) {
    const left = { x: 0, y: 0, width: 4, height: 1 };
    const path = pathBetween({ ...left, x: 4 + gap }, left);
    const canvas = new Canvas(30, 1);
    const labels = ["20/s 0.4ms", "20/s"];
    labelLinks(canvas, [
      { path, to: left, arrowTarget: towards, labels, zIndex: 1, stroke: "solid", tone: "good" },
    ]);
    assert.match(canvas.lines(createPaint("none")).join(""), /◄/u, `a gap of ${gap}`);
  }
});

it("diagram: with up to five nodes, no link passes through another node's box", () => {
  for (const count of [3, 4, 5]) {
    for (let columns = 30; columns <= 120; columns += 3) {
      for (let rows = 10; rows <= 40; rows += 3) {
        const boxes = [...(layOut(sceneOf(count), columns, rows)?.boxes.values() ?? [])];
        assert.equal(boxes.length, count);
        const cells = boxes.flatMap((from, at) =>
          boxes.slice(at + 1).flatMap((to) => pathBetween(from, to).map(cellAt)),
        );
        const isBehind = boxes.some(({ x, y, width, height }) =>
          cells.some(
            (cell) => cell.x > x && cell.x < x + width - 1 && cell.y > y && cell.y < y + height - 1,
          ),
        );
        assert.ok(!isBehind, `${count} nodes in ${columns}x${rows}`);
      }
    }
  }
});

function assertDrawn(scene: Scene, size: { columns: number; rows: number }): void {
  const lines = diagramLines(scene, size, createPaint("none"));
  const layout = layOut(scene, size.columns, size.rows);
  if (lines === null || layout === null) {
    assert.ok(size.columns < 40 || size.rows < 14, "the scene does not fit");
    return;
  }
  assert.deepEqual(
    // Measuring lines and dots one by one would take most of the time.
    lines.map((line) => widthOf(line.replaceAll(/[\u2500-\u259F\u2800-\u28FF]/gu, "x"))),
    Array.from({ length: size.rows }, () => size.columns),
  );
  assert.doesNotMatch(lines.join(""), /\p{Cc}/u);
  assert.equal(layout.client !== null, scene.hasClient);
  const taken = new Set<string>();
  for (const box of [
    ...layout.boxes.values(),
    ...(layout.client === null ? [] : [layout.client]),
  ]) {
    assert.ok(box.x >= 0 && box.x + box.width <= size.columns, "a box is outside");
    assert.ok(box.y >= 0 && box.y + box.height <= size.rows, "a box is outside");
    for (let at = 0; at < box.width * box.height; at++) {
      const cell = `${box.x + (at % box.width)} ${box.y + Math.floor(at / box.width)}`;
      assert.ok(!taken.has(cell), "two boxes overlap");
      taken.add(cell);
    }
  }
  for (const { id } of scene.nodes) {
    const title: string = lines[layout.boxes.get(id)?.y ?? -1] ?? "";
    assert.ok(title.includes(id.slice(-2)), `${id} is not visible in:\n${lines.join("\n")}`);
  }
}

describe("diagram: layout of arbitrary clusters", () => {
  it("diagrams of random clusters have the requested size and no overlapping boxes, on screens of 40x14 or larger", async () => {
    const size = fc.oneof(
      fc.record({ columns: fc.nat(200), rows: fc.nat(55) }),
      fc.record({
        columns: fc.integer({ min: 40, max: 60 }),
        rows: fc.integer({ min: 14, max: 18 }),
      }),
    );
    await fc.assert(fc.property(anyScene, size, assertDrawn), { seed: 7, numRuns: sampled(200) });
  });

  it("shortened node names stay distinct if they differ only in their suffixes", () => {
    const { nodes, ...rest } = sceneOf(3);
    const named = nodes.map((node) => ({ ...node, id: `quorate-production-${node.id}` }));
    const lines = diagramLines({ ...rest, nodes: named }, SIZES[0], createPaint("none"));
    assert.match(lines?.join("\n") ?? "", /n1[^]*n3.*n2/u);
  });
});
