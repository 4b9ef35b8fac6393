import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { apiSections } from "./api-page.ts";

const SOURCES = {
  "index.ts": `export { Box, type BoxOptions } from "./box.ts";\nexport * as op from "./op.ts";\nexport type { Size } from "./size.ts";`,
  "op.ts": `/** About the file → not the function. */\n\nexport function box(): void {}`,
  "size.ts": `export type Size = number;\nexport type Unused = string;`,
  "box.ts": `import type { Size as Length, Unused } from "./size.ts";
interface Base { readonly locked?: boolean }
export interface BoxOptions extends Base {
  /** In metres. Default: 1. */
  readonly size: Length;
}
/** Holds a thing → see {@link open}. More details. */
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

test("API reference: lists every export, and does not repeat inherited options", (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quorate-api-"));
  t.after(() => rmSync(folder, { recursive: true }));
  for (const [name, text] of Object.entries(SOURCES)) writeFileSync(join(folder, name), text);
  const lines = apiSections({ boxes: join(folder, "index.ts") }).split("\n");
  assert.deepEqual(
    lines.filter((line) => line !== ""),
    [
      "## boxes",
      "### Box",
      "Holds a thing → see `open`.",
      "- `length: Length`: In metres.",
      "- `open(): void` or `open(key: string): void`: Opens it.",
      "- `shut(force?: boolean): Promise<void>`",
      "### op.box",
      "`box(): void`",
      "### Base",
      "- `locked?: boolean`",
      "### BoxOptions",
      "`BoxOptions extends Base`",
      "- `size: Length`: In metres. Default: 1.",
      "### Other types of boxes",
      "- `Size = number`",
    ],
  );
});
