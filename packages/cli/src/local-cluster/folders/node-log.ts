import {
  closeSync,
  existsSync,
  fstatSync,
  openSync,
  readSync,
  renameSync,
  statSync,
} from "node:fs";
import { join } from "node:path";

import { withFileErrorsOrNull } from "../../shell/file-failure.ts";

/**
 * Maximum size of each of a log's two files. At this size `node.log` is rotated to `node.log.1`,
 * both at startup and while the node runs.
 */
export const LOG_FILE_MAX_BYTES: number = 8 * 1024 * 1024;

const NEWLINE = 0x0a;

/** Logs are read in chunks of this size, so that even a large log takes little memory. */
const CHUNK_BYTES = 256 * 1024;

/**
 * A log file is recognized across rotations by this many leading bytes. They are unique, because
 * every line has a timestamp.
 */
const HEAD_BYTES = 256;

/**
 * After a rotation, a running node repeats its first log line at the top of the new file, with this
 * prefix. Readers skip that line.
 */
const REPEATED_LINE_PREFIX = '{"again":';

export function nodeLogPath(nodeDirectory: string): string {
  return join(nodeDirectory, "node.log");
}

/** The path of the rotated file. */
function rotatedPath(path: string): string {
  return `${path}.1`;
}

/** Opens the log for a starting node to append to, rotating it first if it is too large. */
export function openNodeLog(nodeDirectory: string): number {
  const path = nodeLogPath(nodeDirectory);
  if (existsSync(path) && statSync(path).size > LOG_FILE_MAX_BYTES) {
    renameSync(path, rotatedPath(path));
  }
  return openSync(path, "a", 0o600);
}

/** One open log file. A missing file reads as empty; an unreadable one is an error. */
class LogFile {
  readonly #descriptor: number | null;

  constructor(path: string) {
    this.#descriptor = withFileErrorsOrNull(path, "read", () => openSync(path, "r"));
  }

  get sizeBytes(): number {
    return this.#descriptor === null ? 0 : fstatSync(this.#descriptor).size;
  }

  /** Reads up to `length` bytes at `position`. */
  read(position: number, length: number): Buffer {
    if (this.#descriptor === null) return Buffer.alloc(0);
    const bytes = Buffer.alloc(length);
    return bytes.subarray(0, readSync(this.#descriptor, bytes, 0, length, position));
  }

  close(): void {
    if (this.#descriptor !== null) closeSync(this.#descriptor);
  }
}

/** The newest `count` whole lines of a log, oldest first. */
export function readLogTail(path: string, count: number): string[] {
  return new LogTailer(path).readLastLines(count);
}

/** Tails a log across rotations. */
export class LogTailer {
  readonly #path: string;
  /** The leading bytes of the file that is being read. They identify it after a rotation. */
  #head: Buffer;
  /** The offset after the last complete line that was read. */
  #offset: number;

  constructor(path: string) {
    this.#path = path;
    const file = new LogFile(path);
    try {
      this.#head = file.read(0, HEAD_BYTES);
      this.#offset = endOfLastLine(file);
    } finally {
      file.close();
    }
  }

  /** The last `count` complete lines before the current offset, oldest first. */
  readLastLines(count: number): string[] {
    const file = new LogFile(this.#path);
    const rotated = new LogFile(rotatedPath(this.#path));
    try {
      const isCurrentFile = isPrefix(this.#head, file.read(0, HEAD_BYTES));
      const rotatedHead = rotated.read(0, HEAD_BYTES);
      // During a rotation, the same file may be seen under both names.
      const isRotatedFile = rotatedHead.length > 0 && isPrefix(this.#head, rotatedHead);
      if (!isCurrentFile) return isRotatedFile ? newestLines(rotated, this.#offset, count) : [];
      const lines = newestLines(file, this.#offset, count);
      if (isRotatedFile || lines.length >= count) return lines;
      return [...newestLines(rotated, rotated.sizeBytes, count - lines.length), ...lines];
    } finally {
      file.close();
      rotated.close();
    }
  }

  /** Calls `onLine` for each new complete line. */
  readNew(onLine: (line: string) => void): void {
    const file = new LogFile(this.#path);
    try {
      const head = file.read(0, HEAD_BYTES);
      if (!isPrefix(this.#head, head)) {
        this.#readRestOfRotated(onLine);
        this.#offset = 0;
      }
      this.#head = head;
      this.#offset = readLines(file, this.#offset, onLine);
    } finally {
      file.close();
    }
  }

  /**
   * Reads the remaining lines of the file that a rotation has renamed. If the log was rotated twice
   * since the last read, those lines are lost.
   */
  #readRestOfRotated(onLine: (line: string) => void): void {
    const rotated = new LogFile(rotatedPath(this.#path));
    try {
      const isSameFile = isPrefix(this.#head, rotated.read(0, HEAD_BYTES));
      if (!isSameFile) {
        onLine("… lines are missing: the log was rotated faster than it could be read");
      }
      readLines(rotated, isSameFile ? this.#offset : 0, onLine);
    } finally {
      rotated.close();
    }
  }
}

/**
 * Whether `earlierHead` is a prefix of `currentHead`, meaning that this is the same file, possibly
 * grown.
 */
function isPrefix(earlierHead: Buffer, currentHead: Buffer): boolean {
  return currentHead.subarray(0, earlierHead.length).equals(earlierHead);
}

/** Returns the offset after the last complete line. */
function readLines(file: LogFile, from: number, onLine: (line: string) => void): number {
  let partialLine = Buffer.alloc(0);
  for (let position = from; ;) {
    const chunk = file.read(position, CHUNK_BYTES);
    if (chunk.length === 0) return position - partialLine.length;
    position += chunk.length;
    const text = Buffer.concat([partialLine, chunk]);
    const end = text.lastIndexOf("\n") + 1;
    const lines = text.subarray(0, end).toString("utf8").split("\n");
    lines.pop();
    for (const line of lines) if (!line.startsWith(REPEATED_LINE_PREFIX)) onLine(line);
    partialLine = text.subarray(end);
  }
}

/** The last `count` complete lines before `end`, reading backwards only as far as needed. */
function newestLines(file: LogFile, end: number, count: number): string[] {
  if (count === 0) return [];
  const chunks: Buffer[] = [];
  let newlines = 0;
  // Read more than `count` newlines, because the oldest wanted line starts after the newline of the
  // line before it.
  for (let start = end; start > 0 && newlines <= count + 1;) {
    const length = Math.min(CHUNK_BYTES, start);
    start -= length;
    const chunk = file.read(start, length);
    for (const byte of chunk) if (byte === NEWLINE) newlines += 1;
    chunks.unshift(chunk);
  }
  const lines = Buffer.concat(chunks).toString("utf8").split("\n").slice(0, -1);
  return lines.filter((line) => !line.startsWith(REPEATED_LINE_PREFIX)).slice(-count);
}

function endOfLastLine(file: LogFile): number {
  for (let end = file.sizeBytes; end > 0;) {
    const start = Math.max(0, end - CHUNK_BYTES);
    const at = file.read(start, end - start).lastIndexOf("\n");
    if (at >= 0) return start + at + 1;
    end = start;
  }
  return 0;
}

/** The message of a log record of level error or fatal, or a plain `error:` line; else null. */
function parseFailure(line: string): string | null {
  if (line.startsWith("error: ")) return line.slice("error: ".length);
  if (!line.startsWith("{")) return null;
  try {
    const { level, msg } = JSON.parse(line) as { readonly level?: unknown; readonly msg?: unknown };
    return (level === "error" || level === "fatal") && typeof msg === "string" ? msg : null;
  } catch {
    return null;
  }
}

/** The errors logged since the latest start in `lines`, or the last lines if there are none. */
export function findFailures(lines: readonly string[]): string[] {
  const start = lines.findLastIndex((line) => line.includes('"msg":"starting"'));
  const linesSinceStart = lines.slice(start + 1);
  const failures = new Set(linesSinceStart.map(parseFailure).filter((failure) => failure !== null));
  return failures.size > 0 ? [...failures] : linesSinceStart.slice(-3);
}
