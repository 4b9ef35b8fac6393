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
 * The files that differ from `commit`, including uncommitted and untracked ones. If it is null,
 * compares with the merge base of the upstream branch, or with HEAD if there is no upstream.
 */
export async function filesChangedSince(commit: string | null): Promise<string[]> {
  const base = commit ?? (await findMergeBase());
  const [changed, added] = await Promise.all([
    git("diff", "-z", "--name-only", "--no-renames", base, "--"),
    git("ls-files", "-z", "--others", "--exclude-standard"),
  ]);
  return [...new Set([...changed, ...added])];
}

async function findMergeBase(): Promise<string> {
  try {
    const [base = "HEAD"] = await git("merge-base", "HEAD", "@{upstream}");
    return base.trim();
  } catch {
    return "HEAD";
  }
}
