import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { USER_ENVIRONMENT } from "@quorate/testkit/user-environment";

/**
 * Clones and builds `root` at this revision, in a folder that is deleted when this process exits.
 * Returns null if there is no such commit.
 */
export function cloneAt(root: string, revision: string): string | null {
  const args = ["rev-parse", "--verify", "--end-of-options", `${revision}^{commit}`];
  const revParse = spawnSync("git", args, { cwd: root, encoding: "utf8" });
  if (revParse.status !== 0) return null;
  process.stderr.write(`building ${revision}\n`);
  const clone = mkdtempSync(join(tmpdir(), "quorate-bench-clone-"));
  process.once("exit", () => rmSync(clone, { recursive: true, force: true }));
  execFileSync("git", ["clone", "--quiet", "--no-checkout", root, clone]);
  execFileSync("git", ["checkout", "--quiet", revParse.stdout.trim()], { cwd: clone });
  execFileSync("npm", ["run", "build"], { cwd: clone, env: USER_ENVIRONMENT });
  return clone;
}
