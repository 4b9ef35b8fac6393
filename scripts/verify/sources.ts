import { execFile, spawnSync } from "node:child_process";
import { existsSync, globSync, statSync } from "node:fs";
import { promisify } from "node:util";

/** Every file of the work tree that git does not ignore, tracked or not yet. */
export async function listSources(): Promise<string[]> {
  if (!existsSync(".git") || spawnSync("git", ["--version"]).status !== 0) return listUnpacked();
  const args = ["ls-files", "-z", "--cached", "--others", "--exclude-standard"];
  const { stdout } = await promisify(execFile)("git", args, { maxBuffer: 16 * 1024 * 1024 });
  return [...new Set(stdout.split("\0"))].filter((file) => file !== "" && existsSync(file)).sort();
}

/** Lists the files without git: a ZIP download is not a repository, and a container may lack git. */
function listUnpacked(): string[] {
  const exclude = ["**/node_modules", "**/dist", "**/*.{tsbuildinfo,log,tgz}"];
  return globSync(["**", ".*", ".{changeset,ci,github}/**"], { exclude })
    .filter((path) => statSync(path).isFile())
    .sort();
}
