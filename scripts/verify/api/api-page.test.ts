import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { apiSections } from "./api-page.ts";

const SOURCES = {
  "index.ts": `export { Box } from "./box.ts";\nexport * as op from "./op.ts";`,
  "op.ts": `/** About the file → not the function. */\n\nexport function box(): void {}`,
  "size.ts": `export type Size = number;\nexport type Unused = string;`,
  "box.ts": `import type { Size as Length, Unused } from "./size.ts";
/** Holds a thing → see {@link open}. */
export class Box {
  #secret: Unused = "";
  /** In metres. */
  get length(): Length { return 1; }
  /** Opens it. @throws Error if it is locked. */
  open(): void;
  open(key: string): void;
  open(key: unknown = null): void {}
  async shut(force: boolean = false): Promise<void> { const body: Unused = ""; }
}`,
};

test("API reference: it shows what a caller sees, with the types that the signatures name", (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quorate-api-"));
  t.after(() => rmSync(folder, { recursive: true }));
  for (const [name, text] of Object.entries(SOURCES)) writeFileSync(join(folder, name), text);
  const lines = apiSections({ boxes: join(folder, "index.ts") }).split("\n");
  assert.deepEqual(
    lines.filter((line) => line !== "" && !line.startsWith("```")),
    [
      "## Exports of boxes",
      "- **Classes:** [`Box`](#box)",
      "- **Functions:** [`op.box`](#opbox)",
      "### Box",
      "class Box",
      "Holds a thing → see [`open`](#boxopen).",
      "- `readonly length: Length`: In metres.",
      "See [`Size`](#size).",
      "#### Box.open",
      "open(): void",
      "open(key: string): void",
      "Opens it.",
      "**Throws** Error if it is locked.",
      "#### Box.shut",
      "shut(force?: boolean): Promise<void>",
      "### op.box",
      "function box(): void",
      "## Supporting types",
      "### Size",
      "type Size = number",
    ],
  );
});
