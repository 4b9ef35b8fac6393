import type { Database } from "better-sqlite3";

import { damaged } from "../storage-error.ts";

/**
 * Has SQLite check the structure of its pages. With a corrupted structure, every row that is read
 * can look valid while others are missing or stale, and a write can fail or overwrite a page in
 * use.
 *
 * @throws StorageError `damaged`.
 */
export function checkPages(database: Database, path: string): void {
  // An entry that violates a constraint also fails its checksum, and can be replicated again.
  database.pragma("ignore_check_constraints = ON");
  const result = database.pragma("quick_check(1)", { simple: true });
  database.pragma("ignore_check_constraints = OFF");
  if (result === "ok") return;
  // The description follows a heading line.
  const what = String(result)
    .split("\n")
    .findLast((line) => line !== "");
  throw damaged(path, `SQLite's integrity check failed (${what})`);
}
