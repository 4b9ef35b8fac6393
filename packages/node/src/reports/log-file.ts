import * as fs from "node:fs";
import { dirname } from "node:path";
import type { DestinationStream } from "pino";
import { makeFolder } from "@quorate/wire/files";

/**
 * A crash during rotation can leave `<path>.1` as a duplicate of the log. To detect that, this many
 * bytes at the start and at the end of `<path>.1` are compared with the log. That is enough,
 * because the lines have timestamps.
 */
const DUPLICATE_CHECK_BYTES = 256;

/** A failed rotation is retried once the file has grown by this fraction. */
const ROTATION_RETRY_GROWTH_FRACTION = 0.125;

export interface LogFileOptions {
  readonly path: string;
  /**
   * When the log reaches this size, it is rotated to `<path>.1` at a line boundary. Any existing
   * `<path>.1` is replaced.
   */
  readonly maxBytes: number | null;
}

/**
 * Appends lines to a file synchronously. Lines that cannot be written are dropped, so a full disk
 * never stops the node.
 *
 * Rotation copies the file and then truncates it, instead of renaming it. The process's standard
 * streams may go to this file too, and would follow a rename. Fatal errors from Node.js would
 * then end up in the rotated file.
 */
export class LogFile implements DestinationStream {
  readonly #options: LogFileOptions;
  readonly #lineWriter = new LineWriter();
  #descriptor: number;
  #isClosed = false;
  #sizeBytes = 0;
  #rotateAtBytes: number = Number.POSITIVE_INFINITY;
  /** The first line logged, which records how the process was started. */
  #firstLine: string | null = null;

  /** @throws the system error if the file cannot be opened. */
  constructor(options: LogFileOptions) {
    this.#options = options;
    makeFolder(dirname(options.path), { mode: 0o777 });
    removeInterruptedRotation(options.path);
    this.#descriptor = this.#open();
  }

  write(line: string): void {
    if (this.#isClosed) return;
    this.#firstLine ??= line;
    if (this.#sizeBytes >= this.#rotateAtBytes) this.#rotateOrReopen();
    this.#sizeBytes += this.#lineWriter.write(this.#descriptor, line);
  }

  /** Rotates a file that an application has filled through the standard streams. */
  checkSize(): void {
    try {
      this.#sizeBytes = fs.fstatSync(this.#descriptor).size;
    } catch {
      // The count of this object's own writes still holds.
    }
    if (this.#sizeBytes >= this.#rotateAtBytes) this.#rotateOrReopen();
  }

  /** Reopens the path after the file was moved or removed. Returns whether that succeeded. */
  reopen(): boolean {
    try {
      const oldDescriptor = this.#descriptor;
      this.#descriptor = this.#open();
      fs.closeSync(oldDescriptor);
      return true;
    } catch {
      // Keep writing to the old descriptor.
      return false;
    }
  }

  /**
   * Closes the file. Lines written afterwards are dropped, because the descriptor number may belong
   * to another file by then.
   */
  close(): void {
    this.#isClosed = true;
    fs.closeSync(this.#descriptor);
  }

  #open(): number {
    const { path, maxBytes } = this.#options;
    const descriptor = fs.openSync(path, "a");
    this.#sizeBytes = fs.fstatSync(descriptor).size;
    this.#rotateAtBytes = maxBytes ?? Number.POSITIVE_INFINITY;
    return descriptor;
  }

  /** If an external tool has moved the file, even to `<path>.1`, it is reopened and not rotated. */
  #rotateOrReopen(): void {
    if (isSameFile(this.#options.path, this.#descriptor)) this.#rotate();
    else if (!this.reopen()) this.#postponeRotation();
  }

  /**
   * The line that starts the file after a rotation. It repeats the process's first log line, and
   * adds the field `again`, whose value is the time of the rotation.
   */
  #header(): string {
    const line = this.#firstLine;
    const rotatedAtJson = JSON.stringify(new Date().toISOString());
    return line?.startsWith("{") === true ? `{"again":${rotatedAtJson},${line.slice(1)}` : "";
  }

  /**
   * Copies the log to `<path>.1`, then truncates it. A crash in between leaves every line in both
   * files, which {@link removeInterruptedRotation} repairs at the next start.
   */
  #rotate(): void {
    const { path, maxBytes } = this.#options;
    const unfinished = `${path}.1.unfinished`;
    try {
      fs.copyFileSync(path, unfinished);
      fs.renameSync(unfinished, `${path}.1`);
      fs.ftruncateSync(this.#descriptor, 0);
      this.#rotateAtBytes = maxBytes ?? Number.POSITIVE_INFINITY;
      this.#sizeBytes = this.#lineWriter.write(this.#descriptor, this.#header());
    } catch {
      this.#postponeRotation();
    }
  }

  #postponeRotation(): void {
    this.#rotateAtBytes = this.#sizeBytes * (1 + ROTATION_RETRY_GROWTH_FRACTION);
  }
}

/** Whether `path` still names the open file. True if that cannot be determined. */
export function isSameFile(path: string, descriptor: number): boolean {
  try {
    const pathStats = fs.statSync(path, { throwIfNoEntry: false });
    const descriptorStats = fs.fstatSync(descriptor);
    return pathStats?.ino === descriptorStats.ino && pathStats.dev === descriptorStats.dev;
  } catch {
    return true;
  }
}

/** Writes to standard output, as {@link LogFile} does to a file. */
export class StandardOutput implements DestinationStream {
  readonly #lineWriter = new LineWriter();

  write(line: string): void {
    this.#lineWriter.write(1, line);
  }

  /** Standard output cannot be reopened. */
  reopen(): boolean {
    return false;
  }

  close(): void {
    // Standard output belongs to the process.
  }
}

/** How long a write waits for room in a full pipe, and how often the write is retried meanwhile. */
const FULL_PIPE_WAIT_MS = 50;
const FULL_PIPE_POLL_MS = 5;

/** Writes lines to a descriptor. After a partial write, the next line starts with a newline. */
class LineWriter {
  #isLastLinePartial = false;
  /**
   * Whether the last write timed out on a full pipe. While true, lines that do not fit are dropped
   * at once. A successful write resets it.
   */
  #isPipeStuck = false;

  /** Returns how many bytes were written. */
  write(descriptor: number, line: string): number {
    const bytes = Buffer.from(this.#isLastLinePartial ? `\n${line}` : line);
    let written = 0;
    for (let waitedMs = 0; written < bytes.length;) {
      try {
        written += fs.writeSync(descriptor, bytes, written);
        this.#isPipeStuck = false;
      } catch (error) {
        // There is nowhere to report this error.
        if ((error as NodeJS.ErrnoException).code !== "EAGAIN") break;
        this.#isPipeStuck ||= waitedMs >= FULL_PIPE_WAIT_MS;
        if (this.#isPipeStuck) break;
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, FULL_PIPE_POLL_MS);
        waitedMs += FULL_PIPE_POLL_MS;
      }
    }
    if (written > 0) this.#isLastLinePartial = written < bytes.length;
    return written;
  }
}

/**
 * Cleans up after a crash during rotation: removes `<path>.1` if the current log still contains all
 * of it.
 */
function removeInterruptedRotation(path: string): void {
  const rotated = `${path}.1`;
  try {
    const rotatedBytes = fs.statSync(rotated).size;
    if (rotatedBytes === 0 || fs.statSync(path).size < rotatedBytes) return;
    const length = Math.min(DUPLICATE_CHECK_BYTES, rotatedBytes);
    const isDuplicate = [0, rotatedBytes - length].every((at) =>
      readAt(rotated, at, length).equals(readAt(path, at, length)),
    );
    if (isDuplicate) fs.rmSync(rotated);
  } catch {
    // One of the files does not exist.
  }
}

function readAt(path: string, position: number, length: number): Buffer {
  const descriptor = fs.openSync(path, "r");
  try {
    const bytes = Buffer.alloc(length);
    return bytes.subarray(0, fs.readSync(descriptor, bytes, 0, length, position));
  } finally {
    fs.closeSync(descriptor);
  }
}
