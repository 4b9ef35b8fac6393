import { statSync } from "node:fs";
import { userInfo } from "node:os";
import { dirname } from "node:path";

import { CommandError } from "../shell/errors.ts";
import { quoteForShell } from "../cluster/way-in.ts";

/** The `code` of an error of the operating system; null for any other. */
export function systemCode(error: unknown): string | null {
  if (!(error instanceof Error) || !("code" in error) || !("syscall" in error)) return null;
  return typeof error.code === "string" ? error.code : null;
}

/** Whether the error says that there is nothing of that name: a file in its path is no folder. */
export function isAbsence(error: unknown): boolean {
  return ["ENOENT", "ENOTDIR"].includes(systemCode(error) ?? "");
}

interface Explanation {
  readonly why: string;
  readonly try: readonly string[];
}

function explain(path: string, code: string): Explanation | null {
  const look = [`ls -ld ${quoteForShell(path)}`];
  switch (code) {
    case "EACCES":
    case "EPERM":
      return explainRights(path);
    case "EROFS":
      return { why: "its file system is mounted for reading only", try: ["mount"] };
    case "ELOOP":
      return { why: "links lead in a circle there", try: look };
    case "ENOTDIR":
      return { why: `${nearestOwned(path)?.path ?? path} is a file, not a folder`, try: [] };
    case "ENOENT":
      return { why: "is its disk mounted, and do links lead where they should?", try: look };
    case "ESTALE":
    case "ENOTCONN":
    case "EHOSTDOWN":
      return { why: "its network mount has lost the server: mount it again", try: ["mount"] };
    case "EIO":
      return { why: "the disk does not read or write there", try: ["dmesg | tail"] };
    case "ENOSPC":
    case "EDQUOT":
      return { why: "there is no room left for it", try: [`df -h ${quoteForShell(path)}`] };
    default:
      return null;
  }
}

/** Mostly a cluster that was once started with sudo. */
function explainRights(path: string): Explanation {
  const user = process.geteuid?.() ?? null;
  const owned = nearestOwned(path);
  const look = [`ls -ld ${quoteForShell(owned?.path ?? path)}`];
  if (user === null || owned === null || owned.owner === user) {
    return { why: "this user may not do that there", try: look };
  }
  const { owner } = owned;
  return {
    why: `${owned.path} belongs to user ${owner}, and this is user ${user}: go on as user ${owner}`,
    try: mayBeGiven(owned.path, user)
      ? [`sudo chown -R ${user} ${quoteForShell(owned.path)}`]
      : look,
  };
}

/**
 * Whether a folder is this program's, or in the user's own home. Only for these is `chown`
 * suggested.
 */
function mayBeGiven(path: string, user: number): boolean {
  if (/\/quorate(?:\/|$)/u.test(path)) return true;
  const { homedir } = userInfo();
  return path.startsWith(`${homedir}/`) && nearestOwned(homedir)?.owner === user;
}

/** The nearest of `path` and what is above it that may be looked at. */
function nearestOwned(path: string): { readonly path: string; readonly owner: number } | null {
  for (let at = path; ; at = dirname(at)) {
    try {
      return { path: at, owner: statSync(at).uid };
    } catch (error) {
      if (systemCode(error) === null) throw error;
      if (at === dirname(at)) return null;
    }
  }
}

/** What the system could not reach: often a file below the folder that was asked for. */
function pathIn(error: Error): string | null {
  return "path" in error && typeof error.path === "string" ? error.path : null;
}

/**
 * What an error of the operating system means for `path`, by its true cause. What cannot be reached
 * is there all the same: nothing that is advised deletes anything. Any other error is returned as it is.
 *
 * @param doing completes "<path> cannot be …": `read`, `written`, …
 */
export function fileFailure(path: string, doing: string, error: unknown): unknown {
  const code = systemCode(error);
  if (code === null || !(error instanceof Error)) return error;
  const explanation = explain(pathIn(error) ?? path, code);
  return new CommandError("failed", `${path} cannot be ${doing}`, {
    why: [error.message, ...(explanation === null ? [] : [explanation.why])],
    try: explanation?.try ?? [],
    cause: error,
  });
}

/** Does `work` on `path`. @throws CommandError as {@link fileFailure} makes it. */
export function onFile<Result>(path: string, doing: string, work: () => Result): Result {
  try {
    return work();
  } catch (error) {
    throw fileFailure(path, doing, error);
  }
}

/** As {@link onFile}; null where there is nothing of that name. */
export function onFileIfThere<Result>(
  path: string,
  doing: string,
  work: () => Result,
): Result | null {
  try {
    return work();
  } catch (error) {
    if (isAbsence(error)) return null;
    throw fileFailure(path, doing, error);
  }
}
