import { spawnSync } from "node:child_process";
import { existsSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/**
 * Verifies that nodes sync to disk before they reply, since write benchmarks would otherwise be
 * meaningless. Traces the system calls of real nodes, once for each build. Returns the check's
 * output if it failed, or else null.
 */
export function checkSyncBeforeReply(root: string): string | null {
  const markerFile = join(root, ".quorate", "syncs-checked");
  const builtMs = statSync(join(root, "dist", "quorated.js")).mtimeMs;
  if (existsSync(markerFile) && statSync(markerFile).mtimeMs > builtMs) return null;
  if (spawnSync("strace", ["-V"]).error !== undefined) {
    process.stderr.write("not checked that answers wait for the disk: apt-get install strace\n");
    return null;
  }
  process.stderr.write("checking that answers wait for the disk\n");
  const args = ["scripts/test.ts", "system/durability"];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, {
    cwd: root,
    encoding: "utf8",
  });
  if (status !== 0) return stdout + stderr;
  writeFileSync(markerFile, "");
  return null;
}
