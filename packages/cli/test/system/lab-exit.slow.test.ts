import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";

test("Raft demo: an abrupt process exit leaves no temporary folder behind", (context) => {
  const folder = mkdtempSync(join(tmpdir(), "lab-exit-"));
  context.after(() => rmSync(folder, { recursive: true }));
  const program = `
    const { Daemons } = await import("${import.meta.resolve("../../src/lab/daemons.ts")}");
    await Daemons.reserve();
    process.exit();`;
  execFileSync(process.execPath, ["--conditions=@quorate/source", "--input-type=module"], {
    input: program,
    env: { ...process.env, TMPDIR: folder },
  });
  assert.deepEqual(
    readdirSync(folder).filter((name) => name.startsWith("quorate-lab-")),
    [],
  );
});
