import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { USER_ENVIRONMENT } from "@quorate/testkit/user-environment";

async function git(...args: string[]): Promise<string[]> {
  const { stdout } = await promisify(execFile)("git", args, {
    env: USER_ENVIRONMENT,
    maxBuffer: 16 * 1024 * 1024,
  });
  return stdout.split("\0").filter((part) => part !== "");
}

/**
 * The files that differ from those of `commit`, what is not committed too. Null: from where this
 * branch left the one that it follows, or from the newest commit where it follows none.
 */
export async function filesChangedSince(commit: string | null): Promise<string[]> {
  const base = commit ?? (await whereThisBranchBegan());
  const [changed, added] = await Promise.all([
    git("diff", "-z", "--name-only", "--no-renames", base, "--"),
    git("ls-files", "-z", "--others", "--exclude-standard"),
  ]);
  return [...new Set([...changed, ...added])];
}

async function whereThisBranchBegan(): Promise<string> {
  try {
    const [base = "HEAD"] = await git("merge-base", "HEAD", "@{upstream}");
    return base.trim();
  } catch {
    return "HEAD";
  }
}
