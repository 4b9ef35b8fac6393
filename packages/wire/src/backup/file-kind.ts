import { MAGIC } from "./backup-format.ts";

/**
 * Recognizable binary file types, used to explain the error when a user passes the wrong kind of
 * file.
 */
export type FileKind = "backup" | "gzip" | "zstd" | "etcdSnapshot";

const SIGNATURES: readonly (readonly [kind: FileKind, hex: string, offset: number])[] = [
  ["backup", MAGIC.toString("hex"), 0],
  ["gzip", "1f8b", 0],
  ["zstd", "28b52ffd", 0],
  ["etcdSnapshot", "edda0ced", 16],
];

/** How many leading bytes of a file {@link fileKindOf} needs. */
export const FILE_KIND_BYTES = 20;

/** Recognizes a file by its first bytes. Null if it is of none of these kinds. */
export function fileKindOf(start: Buffer): FileKind | null {
  const found = SIGNATURES.find(
    ([, hex, offset]) => start.toString("hex", offset, offset + hex.length / 2) === hex,
  );
  return found?.[0] ?? null;
}
