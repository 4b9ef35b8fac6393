import type { FileHandle } from "node:fs/promises";

import { CommandError } from "../shell/errors.ts";
import { type ExportLine, InvalidLineError, parseLine } from "./record-line.ts";

/** The contents of an interrupted export's file. */
export interface PartialExport {
  readonly revision: number;
  readonly prefix: Uint8Array;
  /** The last key in the file, or null if there is none. */
  readonly lastKey: Uint8Array | null;
  readonly count: number;
  /** Whether the file has its final line. */
  readonly isComplete: boolean;
  /** Size of the complete lines. Anything after them is a truncated line. */
  readonly sizeBytes: number;
}

const CHUNK_BYTES: number = 256 * 1024;
const LINE_END = 10;

/** Scans a file that may be truncated. @throws CommandError `usage` if it is not an export. */
export async function readPartialExport(file: string, handle: FileHandle): Promise<PartialExport> {
  const { first, last, lines } = await findLines(handle);
  const head = first === null ? null : await lineAt(file, handle, first);
  if (head?.kind !== "head" || last === null) {
    throw new CommandError("usage", `${file} is not the beginning of an export`, {
      why: ["its first line is not an export header"],
      try: ["omit --resume to overwrite it"],
    });
  }
  const end = await lineAt(file, handle, last);
  const isComplete = end.kind === "end";
  return {
    revision: head.revision,
    prefix: head.prefix,
    lastKey: end.kind === "key" ? end.key : null,
    count: isComplete ? end.count : lines - 1,
    isComplete,
    sizeBytes: last.end,
  };
}

/** A line's byte offsets. `end` is just past its newline. */
interface LineSpan {
  readonly start: number;
  readonly end: number;
}

interface FoundLines {
  readonly first: LineSpan | null;
  readonly last: LineSpan | null;
  readonly lines: number;
}

async function findLines(handle: FileHandle): Promise<FoundLines> {
  const chunk = Buffer.alloc(CHUNK_BYTES);
  const found: { first: LineSpan | null; last: LineSpan | null } = { first: null, last: null };
  let lines = 0;
  let start = 0;
  for (let at = 0; ;) {
    const { bytesRead } = await handle.read(chunk, 0, chunk.length, at);
    if (bytesRead === 0) return { ...found, lines };
    const read = chunk.subarray(0, bytesRead);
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
  { start, end }: LineSpan,
): Promise<ExportLine> {
  const bytes = Buffer.alloc(end - start);
  await handle.read(bytes, 0, bytes.length, start);
  try {
    return parseLine(bytes.toString("utf8"));
  } catch (error) {
    if (!(error instanceof InvalidLineError)) throw error;
    throw new CommandError("usage", `${file} is not the beginning of an export`, {
      why: [`a line ${error.message}`],
      try: ["omit --resume to overwrite it"],
    });
  }
}
