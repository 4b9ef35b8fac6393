import * as fs from "node:fs";
import { constants } from "node:os";
import { dirname } from "node:path";

/** Remedies for system errors that do not indicate a faulty disk. */
const REMEDIES: Readonly<Record<string, string>> = {
  EFBIG: "Raise the file size limit (ulimit -f), then start the node again",
  EROFS: "Remount the file system read-write, then start the node again",
  ELOOP: "The path contains a symbolic link loop: correct the path or the link",
  ENOTDIR: "A part of the path is a file, not a directory: correct the path",
  ENAMETOOLONG: "Choose a shorter path",
  ENOENT:
    "A file or directory is missing: check that the disk is mounted and that no link is broken",
  ESTALE: "The network mount is stale: remount it, then start the node again",
  ENOTCONN: "The network mount is disconnected: remount it, then start the node again",
};

const ROOT_USER = 0;

const ACCESS_DENIED_CODES: ReadonlySet<string> = new Set(["EACCES", "EPERM", "SQLITE_PERM"]);

/**
 * The real name of a system error that Node reports as `UNKNOWN`, such as an exhausted quota
 * (EDQUOT) or a stale mount (ESTALE). Null for any other error.
 */
export function resolveUnknownErrorCode(error: Error): string | null {
  const { code, errno } = error as NodeJS.ErrnoException;
  if (errno === undefined || !/^unknown/iu.test(code ?? "")) return null;
  const errnoEntry = Object.entries(constants.errno).find(([, number]) => number === -errno);
  return errnoEntry?.[0] ?? null;
}

/** Whether access was denied. This implies nothing about the state of the data. */
function isAccessDenied(code: string): boolean {
  return ACCESS_DENIED_CODES.has(code) || code.startsWith("SQLITE_READONLY");
}

/** The user id of the owner of `path`, or of its nearest accessible parent. */
function ownerOf(path: string): number | null {
  for (let currentPath = path; ; currentPath = dirname(currentPath)) {
    try {
      return fs.statSync(currentPath).uid;
    } catch {
      // The owner only adds detail to a message, so it is fine not to find one.
      if (currentPath === dirname(currentPath)) return null;
    }
  }
}

/**
 * What an operator can do about system error `code` on `path`. No remedy deletes anything, because
 * inaccessible data is not lost.
 */
export function systemErrorRemedy(path: string, code: string): string {
  if (!isAccessDenied(code)) {
    return REMEDIES[code] ?? "Check the disk and the permissions, then start the node again";
  }
  const user = process.geteuid?.() ?? null;
  const owner = ownerOf(path);
  if (user === null || owner === null || owner === user) {
    return "The data is not lost: give this user read and write permission on the directory and its files";
  }
  // Volumes belong to root until someone hands them over, which is no reason to run as root.
  const advice = owner === ROOT_USER ? "Change" : `Start the node as user ${owner}, or change`;
  return (
    `The data is not lost: it belongs to user ${owner}, but this process runs as user ` +
    `${user}. ${advice} the directory's owner: chown -R ${user}`
  );
}
