import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";

/** The start of the SHA-256 of a module's file, without what it imports. Null if it cannot be read. */
export function hashModule(path: string): string | null {
  try {
    return createHash("sha256").update(readFileSync(path)).digest("hex").slice(0, 12);
  } catch {
    return null;
  }
}
