import { decodeLines, EncodingError } from "@quorate/wire/text";

import { CommandError } from "../shell/errors.ts";
import type { Input } from "../shell/input-file.ts";
import type { ExportLine, KeyLine } from "./record-line.ts";
import { LINE_MAX_CHARACTERS, LineFault, parseLine } from "./record-line.ts";

/** A key, and the line that it stands on. */
export interface NumberedKey extends KeyLine {
  readonly line: number;
}

/**
 * The keys of a file as people save it: one export, several behind each other, or lines of keys alone.
 *
 * @throws CommandError `usage` that names the line, or says that the file is cut off.
 */
export async function* readKeys(input: Input): AsyncGenerator<NumberedKey> {
  const reader = new LineReader();
  let fault: LineFault | null = null;
  let line = 0;
  let last = "";
  try {
    for await (const untrimmed of decodeLines(input, LINE_MAX_CHARACTERS)) {
      // Where a wrong line is the last one, the file may just be cut off.
      if (fault !== null) throw wrongLine(line, fault);
      line += 1;
      // A byte-order mark, too, which stands within a file that was made of several.
      const text = untrimmed.trim();
      if (text === "") continue;
      last = text;
      const read = reader.read(text);
      if (read instanceof LineFault) fault = read;
      else if (read.kind === "key") yield { ...read, line };
    }
  } catch (error) {
    throw error instanceof EncodingError ? wrongEncoding(error) : error;
  }
  if (last === "") throw emptyFile();
  // A line that was cut has no end of its own.
  if (fault !== null && (!reader.isOpen || last.endsWith("}"))) throw wrongLine(line, fault);
  if (reader.isOpen) throw cutOff(line, reader.count);
}

function wrongLine(line: number, fault: LineFault): CommandError {
  return new CommandError("usage", `line ${line}: ${fault.message}`, {
    try: fault.remedies,
    cause: fault,
  });
}

function wrongEncoding(error: EncodingError): CommandError {
  const isOtherText = error.cause !== undefined;
  return new CommandError("usage", error.message, {
    try: isOtherText ? ["iconv -f LATIN1 -t UTF-8 <file>   (if it is Latin-1)"] : [],
    cause: error,
  });
}

/** A program that failed leaves one, and nobody would notice. */
function emptyFile(): CommandError {
  return new CommandError("usage", "there is nothing to import: not a single line", {
    why: ["an export of a store without keys has two lines"],
  });
}

function cutOff(line: number, count: number): CommandError {
  return new CommandError("usage", `the file is cut off: it ends at line ${line}`, {
    why: [`the last line of an export says how many keys there are; ${count} are here`],
    try: ["quorate export <file> --resume   (where it was written)"],
  });
}

/** Reads lines, and compares the keys of an export with the number that its last line tells. */
class LineReader {
  count = 0;
  /** Whether an export has begun and not ended. */
  isOpen = false;

  read(text: string): ExportLine | LineFault {
    try {
      const line = parseLine(text);
      return this.#faultOf(line) ?? line;
    } catch (error) {
      if (error instanceof LineFault) return error;
      throw error;
    }
  }

  /** What is wrong with a line in its place; null: nothing. */
  #faultOf(line: ExportLine): LineFault | null {
    const wasOpen = this.isOpen;
    switch (line.kind) {
      case "key":
        this.count += 1;
        return null;
      case "head":
        this.isOpen = true;
        this.count = 0;
        return wasOpen ? new LineFault("begins an export, and the one before it is cut off") : null;
      case "end":
        this.isOpen = false;
        if (!wasOpen) return new LineFault("ends an export of which the first line is missing");
        if (line.count === this.count) return null;
        return new LineFault(`says that there are ${line.count} keys, and ${this.count} are here`);
    }
  }
}
