import { execFileSync } from "node:child_process";

/**
 * A seed for randomized tests. It changes with each commit but not between runs, so a commit always
 * passes or always fails. Outside a git clone, it is the current time.
 */
export function commitSeed(): string {
  try {
    const hash = execFileSync("git", ["rev-parse", "HEAD"], {
      cwd: import.meta.dirname,
      encoding: "utf8",
      stdio: ["ignore", "pipe", "ignore"],
    });
    return String(Number.parseInt(hash.slice(0, 8), 16));
  } catch {
    return String(Date.now());
  }
}
