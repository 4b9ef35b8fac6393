import { chmodSync, chownSync, readdirSync, statSync } from "node:fs";
import { dirname, join } from "node:path";

const NOBODY = 65_534;

/** Runs the synchronous `work` as a user who owns `owned` and has no access to `forbidden`. */
export function withoutRights<Result>(
  forbidden: string,
  owned: readonly string[],
  work: () => Result,
): Result {
  const user = process.geteuid?.() ?? NOBODY;
  const above = user === 0 ? privateAncestors(forbidden) : [];
  for (const { folder, mode } of above) chmodSync(folder, mode | 0o011);
  chmodSync(forbidden, user === 0 ? 0o700 : 0o000);
  if (user === 0) {
    for (const folder of owned) chownRecursive(NOBODY, folder);
    process.seteuid?.(NOBODY);
  }
  try {
    return work();
  } finally {
    if (user === 0) process.seteuid?.(user);
    chmodSync(forbidden, 0o700);
    for (const { folder, mode } of above) chmodSync(folder, mode);
  }
}

/** The ancestors of `path` that other users cannot traverse. */
function privateAncestors(path: string): { readonly folder: string; readonly mode: number }[] {
  const folder = dirname(path);
  if (folder === path) return [];
  const mode = statSync(folder).mode & 0o7777;
  return [...privateAncestors(folder), ...((mode & 0o011) === 0o011 ? [] : [{ folder, mode }])];
}

function chownRecursive(user: number, folder: string): void {
  chownSync(folder, user, user);
  for (const name of readdirSync(folder, { recursive: true, encoding: "utf8" })) {
    chownSync(join(folder, name), user, user);
  }
}
