import * as fs from "node:fs";
import { dirname } from "node:path";
import type { DestinationStream } from "pino";
import { makeFolders } from "../storage/directory/make-folders.ts";

/** As much of a beginning or an end tells one part of a log from another: each line has its time. */
const MARK_BYTES = 256;

/** After a part could not be put aside the next try comes when so much more was written. */
const RETRY_PART = 0.125;

export interface LogFileOptions {
  readonly path: string;
  /** A file that is longer moves to `<path>.1`, in whole lines, in the place of what is there. */
  readonly maxBytes: number | null;
}

/**
 * Appends lines to a file, each whole and at once, and drops what cannot be written: a full disk takes
 * lines, never the node.
 *
 * A part that is full is copied and then cut, not renamed: the process's standard error, where the
 * runtime writes its last words, goes to the same file by a descriptor of its own.
 */
export class LogFile implements DestinationStream {
  readonly #options: LogFileOptions;
  readonly #lines = new LineWriter();
  #descriptor: number;
  #isClosed = false;
  #sizeBytes = 0;
  #rotateAtBytes: number = Number.POSITIVE_INFINITY;
  /** What the process wrote first: how it was started. */
  #firstLine: string | null = null;

  /** @throws the system's error where the file cannot be opened. */
  constructor(options: LogFileOptions) {
    this.#options = options;
    makeFolders(dirname(options.path), 0o777);
    forgetUncut(options.path);
    this.#descriptor = this.#open();
  }

  write(line: string): void {
    if (this.#isClosed) return;
    this.#firstLine ??= line;
    if (this.#sizeBytes >= this.#rotateAtBytes) this.#beginPart();
    this.#sizeBytes += this.#lines.write(this.#descriptor, line);
  }

  /** The file was moved, or removed: what follows goes to a new one of its name. Says whether it does. */
  reopen(): boolean {
    try {
      const before = this.#descriptor;
      this.#descriptor = this.#open();
      fs.closeSync(before);
      return true;
    } catch {
      // What is open still takes lines.
      return false;
    }
  }

  /** Later lines are dropped: the descriptor's number may belong to another file by then. */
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

  /** Whoever moved the file has put it aside, be it under the very name that {@link #rotate} gives. */
  #beginPart(): void {
    if (isSameFile(this.#options.path, this.#descriptor)) this.#rotate();
    else if (!this.reopen()) this.#tryLater();
  }

  /** Each part says how its node was started: the line has its old time, and the present as `again`. */
  #beginning(): string {
    const line = this.#firstLine;
    const again = JSON.stringify(new Date().toISOString());
    return line?.startsWith("{") === true ? `{"again":${again},${line.slice(1)}` : "";
  }

  /** A crash after the copy has its name leaves every line twice: see {@link forgetUncut}. */
  #rotate(): void {
    const { path, maxBytes } = this.#options;
    const unfinished = `${path}.1.unfinished`;
    try {
      fs.copyFileSync(path, unfinished);
      fs.renameSync(unfinished, `${path}.1`);
      fs.ftruncateSync(this.#descriptor, 0);
      this.#rotateAtBytes = maxBytes ?? Number.POSITIVE_INFINITY;
      this.#sizeBytes = this.#lines.write(this.#descriptor, this.#beginning());
    } catch {
      this.#tryLater();
    }
  }

  #tryLater(): void {
    this.#rotateAtBytes = this.#sizeBytes * (1 + RETRY_PART);
  }
}

/** Whether `path` names the file that is open, or cannot be asked. */
function isSameFile(path: string, descriptor: number): boolean {
  try {
    const named = fs.statSync(path, { throwIfNoEntry: false });
    const opened = fs.fstatSync(descriptor);
    return named?.ino === opened.ino && named.dev === opened.dev;
  } catch {
    return true;
  }
}

/** Writes to standard output, as {@link LogFile} does to a file. */
export class StandardOutput implements DestinationStream {
  readonly #lines = new LineWriter();

  write(line: string): void {
    this.#lines.write(1, line);
  }

  /** Whoever reads it decides where it goes. */
  reopen(): boolean {
    return false;
  }

  close(): void {
    // Standard output belongs to the process.
  }
}

/** A pipe that its reader empties slowly gets so long, in steps. */
const FULL_PIPE_WAIT_MS = 50;
const FULL_PIPE_STEP_MS = 5;

/** Writes whole lines to a descriptor, and begins anew where one was cut short. */
class LineWriter {
  #isCut = false;
  /** Its reader took nothing for as long as a line waits: the next ones do not wait, too. */
  #isStuck = false;

  /** Returns how many bytes were written. */
  write(descriptor: number, line: string): number {
    const bytes = Buffer.from(this.#isCut ? `\n${line}` : line);
    let written = 0;
    for (let waitedMs = 0; written < bytes.length;) {
      try {
        written += fs.writeSync(descriptor, bytes, written);
        this.#isStuck = false;
      } catch (error) {
        // Where could it be told?
        if ((error as NodeJS.ErrnoException).code !== "EAGAIN") break;
        this.#isStuck ||= waitedMs >= FULL_PIPE_WAIT_MS;
        if (this.#isStuck) break;
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, FULL_PIPE_STEP_MS);
        waitedMs += FULL_PIPE_STEP_MS;
      }
    }
    if (written > 0) this.#isCut = written < bytes.length;
    return written;
  }
}

/** Removes a part that was put aside and not cut from the log: the log still has all of it. */
function forgetUncut(path: string): void {
  const aside = `${path}.1`;
  try {
    const asideBytes = fs.statSync(aside).size;
    if (asideBytes === 0 || fs.statSync(path).size < asideBytes) return;
    const length = Math.min(MARK_BYTES, asideBytes);
    const isSame = [0, asideBytes - length].every((at) =>
      readAt(aside, at, length).equals(readAt(path, at, length)),
    );
    if (isSame) fs.rmSync(aside);
  } catch {
    // One of them is not there.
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
