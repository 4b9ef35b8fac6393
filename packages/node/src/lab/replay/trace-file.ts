import { createReadStream } from "node:fs";
import { pipeline } from "node:stream";
import { createGunzip } from "node:zlib";
import { decodeLines, parseShallowJson } from "@quorate/wire/text";
import type { TraceLine } from "../../trace/node-trace.ts";

const LINE_MAX_CHARS = 16 * 1024 * 1024;

/**
 * Reads a recording, a file of JSON lines, and yields the lines that hold parts of a node's Raft
 * trace. A truncated last line is ignored, because the recorder may have been killed.
 */
export async function* readTraces(path: string): AsyncGenerator<TraceLine> {
  const file = createReadStream(path);
  // The callback can ignore errors: an error in either stream is thrown when `bytes` is read.
  const bytes = path.endsWith(".gz") ? pipeline(file, createGunzip(), () => undefined) : file;
  let lineNumber = 0;
  let isTruncated = false;
  for await (const text of decodeLines(bytes, LINE_MAX_CHARS)) {
    if (text.trim() === "") continue;
    if (isTruncated) {
      throw new Error(`line ${lineNumber} of ${path} is not a valid line of a recording`);
    }
    lineNumber += 1;
    const line = parse(text);
    isTruncated = line === null;
    if (line?.kind === "trace") yield line as TraceLine;
  }
}

function parse(text: string): { readonly kind?: unknown } | null {
  try {
    return parseShallowJson(text) as object | null;
  } catch {
    return null;
  }
}
