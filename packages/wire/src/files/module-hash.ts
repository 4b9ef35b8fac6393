import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";

/** The start of the SHA-256 of a module's file, without what it imports. */
export function hashModuleBytes(bytes: Uint8Array): string {
  return createHash("sha256").update(bytes).digest("hex").slice(0, 12);
}

/** Null if the file cannot be read. */
export function hashModule(path: string): string | null {
  try {
    return hashModuleBytes(readFileSync(path));
  } catch {
    return null;
  }
}
