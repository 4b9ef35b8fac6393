import assert from "node:assert/strict";
import { join } from "node:path";
import { describe, it } from "node:test";
import { stripVTControlCharacters } from "node:util";
import { diagramLines } from "../../src/dash/diagram/draw.ts";
import { toAscii } from "../../src/dash/widgets/ascii.ts";
import { createPaint } from "../../src/dash/widgets/paint.ts";
import { SCENES } from "./scenes.ts";

const SIZES = [
  { columns: 40, rows: 14 },
  { columns: 72, rows: 20 },
  { columns: 118, rows: 30 },
] as const;

describe("diagram: golden pictures", () => {
  for (const [name, scene] of Object.entries(SCENES)) {
    it(`draws ${name} as it was approved, and the same without colours`, (t) => {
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
