import assert from "node:assert/strict";
import * as fs from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";

import { temporaryFolder } from "@quorate/testkit/temporary-folder";

// Plain JavaScript for an old Node, without types.
const source = new URL("inventory.mjs", import.meta.url).href;
const { Inventory } = (await import(source)) as {
  readonly Inventory: new (
    root: string,
    file: string,
    options?: object,
  ) => {
    isIntact(inputs: string): boolean;
    save(paths: readonly string[], inputs: string): void;
    discard(): void;
  };
};

function finishStep(t: TestContext, options = {}) {
  const root = temporaryFolder(t);
  fs.mkdirSync(join(root, "out/bin"), { recursive: true });
  fs.writeFileSync(join(root, "out/bin/tool"), "program", { mode: 0o755 });
  fs.symlinkSync("bin", join(root, "out/link"));
  const inventory = new Inventory(root, "saved.json", options);
  inventory.save(["out"], "v1");
  assert.ok(inventory.isIntact("v1"));
  return { root, inventory };
}

const DAMAGE: Readonly<Record<string, (root: string) => void>> = {
  "a deleted file": (root) => fs.rmSync(join(root, "out/bin/tool")),
  "a truncated file": (root) => fs.truncateSync(join(root, "out/bin/tool"), 3),
  "a lost executable bit": (root) => fs.chmodSync(join(root, "out/bin/tool"), 0o644),
  "a half-written inventory": (root) => fs.truncateSync(join(root, "saved.json"), 20),
  "a changed symlink target": (root) => {
    fs.unlinkSync(join(root, "out/link"));
    fs.symlinkSync("../", join(root, "out/link"));
  },
};

for (const [name, damage] of Object.entries(DAMAGE)) {
  test(`build inventory: ${name} is detected`, (t) => {
    const { root, inventory } = finishStep(t);
    damage(root);
    assert.equal(inventory.isIntact("v1"), false);
  });
}

test("build inventory: a step is repeated if its inputs changed or it was interrupted", (t) => {
  const { inventory } = finishStep(t);
  assert.equal(inventory.isIntact("v2"), false);
  inventory.discard();
  assert.equal(inventory.isIntact("v1"), false);
});

test("build output still passes its integrity check in a copy of the project folder", (t) => {
  const copy = join(temporaryFolder(t), "a copy");
  fs.cpSync(finishStep(t).root, copy, { recursive: true, verbatimSymlinks: true });
  fs.writeFileSync(join(copy, "out/.DS_Store"), "");
  assert.ok(new Inventory(copy, "saved.json").isIntact("v1"));
});

test("build inventory: the ignoresSizes option lets an output file change size, but an empty file still counts as damaged", (t) => {
  const { root, inventory } = finishStep(t, { ignoresSizes: true });
  fs.writeFileSync(join(root, "out/bin/tool"), "a longer program");
  assert.ok(inventory.isIntact("v1"));
  fs.truncateSync(join(root, "out/bin/tool"));
  assert.equal(inventory.isIntact("v1"), false);
});
