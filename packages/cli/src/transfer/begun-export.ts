import type { FileHandle } from "node:fs/promises";

import { CommandError } from "../shell/errors.ts";
import type { ExportLine } from "./record-line.ts";
import { LineFault, parseLine } from "./record-line.ts";

/** What the file of an interrupted export has. */
export interface BegunExport {
  readonly revision: number;
  readonly prefix: Uint8Array;
  /** The last key that it has; null: none. */
  readonly lastKey: Uint8Array | null;
  readonly count: number;
  /** Whether nothing is missing. */
  readonly isWhole: boolean;
  /** Bytes of its whole lines: what follows them was cut off. */
  readonly sizeBytes: number;
}

const PIECE_BYTES: number = 256 * 1024;
const LINE_END = 10;

/** Looks at a file that may end anywhere. @throws CommandError `usage` where it is no export. */
export async function readBegun(file: string, handle: FileHandle): Promise<BegunExport> {
  const { first, last, lines } = await findLines(handle);
  const head = first === null ? null : await lineAt(file, handle, first);
  if (head?.kind !== "head" || last === null) {
    throw new CommandError("usage", `${file} is not the beginning of an export`, {
      why: ["its first line does not say so"],
      try: ["leave out --resume to write it anew"],
    });
  }
  const end = await lineAt(file, handle, last);
  const isWhole = end.kind === "end";
  return {
    revision: head.revision,
    prefix: head.prefix,
    lastKey: end.kind === "key" ? end.key : null,
    count: isWhole ? end.count : lines - 1,
    isWhole,
    sizeBytes: last.end,
  };
}

/** From its first byte up to the one behind its line end. */
interface LinePlace {
  readonly start: number;
  readonly end: number;
}

interface FoundLines {
  readonly first: LinePlace | null;
  readonly last: LinePlace | null;
  readonly lines: number;
}

async function findLines(handle: FileHandle): Promise<FoundLines> {
  const piece = Buffer.alloc(PIECE_BYTES);
  const found: { first: LinePlace | null; last: LinePlace | null } = { first: null, last: null };
  let lines = 0;
  let start = 0;
  for (let at = 0; ;) {
    const { bytesRead } = await handle.read(piece, 0, piece.length, at);
    if (bytesRead === 0) return { ...found, lines };
    const read = piece.subarray(0, bytesRead);
    for (let end = read.indexOf(LINE_END); end !== -1; end = read.indexOf(LINE_END, end + 1)) {
      found.last = { start, end: at + end + 1 };
      found.first ??= found.last;
      start = found.last.end;
      lines += 1;
    }
    at += bytesRead;
  }
}

async function lineAt(
  file: string,
  handle: FileHandle,
  { start, end }: LinePlace,
): Promise<ExportLine> {
  const bytes = Buffer.alloc(end - start);
  await handle.read(bytes, 0, bytes.length, start);
  try {
    return parseLine(bytes.toString("utf8"));
  } catch (error) {
    if (!(error instanceof LineFault)) throw error;
    throw new CommandError("usage", `${file} is not the beginning of an export`, {
      why: [`a line ${error.message}`],
      try: ["leave out --resume to write it anew"],
    });
  }
}
