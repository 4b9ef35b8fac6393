import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { test } from "node:test";

import { makeScratchFolder } from "../../src/process/scratch-folder.ts";

test("a restore removes the temporary folder of a killed one, and not of a running one", async (t) => {
  const root = mkdtempSync(join(tmpdir(), "scratch-"));
  t.after(() => rmSync(root, { recursive: true }));
  process.env["TMPDIR"] = root;
  const running = `quorate-restore-${process.ppid}-abcdef`;
  // No system has such a process id.
  for (const name of [running, "quorate-restore-99999999-abcdef"]) mkdirSync(join(root, name));
  const own = basename(await makeScratchFolder("restore"));
  assert.deepEqual(new Set(readdirSync(root)), new Set([running, own]));
});
