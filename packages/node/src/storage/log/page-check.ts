import type { Database } from "better-sqlite3";

import { damaged } from "../storage-error.ts";

/**
 * Lets SQLite look at how the pages hang together. On a damaged one all rows may read well, while
 * others are gone or these are rows of before; and a write to it fails, or takes a page that holds
 * something else.
 *
 * @throws StorageError `damaged`.
 */
export function checkPages(database: Database, path: string): void {
  // An entry that breaks them does not match its checksum, and can be sent again.
  database.pragma("ignore_check_constraints = ON");
  const answer = database.pragma("quick_check(1)", { simple: true });
  database.pragma("ignore_check_constraints = OFF");
  if (answer === "ok") return;
  // Behind a heading.
  const what = String(answer)
    .split("\n")
    .findLast((line) => line !== "");
  throw damaged(path, `SQLite finds its pages wrong (${what})`);
}
