import { constants } from "node:fs";
import * as fs from "node:fs/promises";
import type { FileHandle } from "node:fs/promises";
import { dirname, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";

import { shortageOf } from "../shortage.ts";
import type { Shortage } from "../shortage.ts";
import { errorCode, fromSystemError } from "../storage-error.ts";

/** How often what found no room, or no descriptor, is tried again. */
const SHORTAGE_RETRY_MS = 500;

/** Freeing a file of this size can hold up the log's syncs. */
const LARGE_FILE_BYTES = 4 * 1024 * 1024;
/** The end of a snapshot brings a garbage collection too: its pause and those of the disk must not add up. */
const FREEING_DELAY_MS = 500;

/**
 * What may fail about the files of a snapshot folder: each failure is reported once, for good,
 * but a shortage is waited out. A sync is never tried again, whatever it fails with.
 */
export class SnapshotDisk {
  readonly folder: string;
  readonly #onFailure: (error: Error) => void;
  readonly #stop: AbortController = new AbortController();
  readonly #handles: Set<FileHandle> = new Set();
  readonly #underWay: Set<Promise<unknown>> = new Set();
  #hasFolder = false;
  /** What is under way and may have to wait, and for what. */
  readonly #waiting: Set<{ shortage: Shortage | null }> = new Set();

  constructor(folder: string, onFailure: (error: Error) => void) {
    this.folder = folder;
    this.#onFailure = onFailure;
  }

  /** Nothing is called any more: the storage was closed, or it failed. */
  get isStopped(): boolean {
    return this.#stop.signal.aborted;
  }

  /** What something waits for; null: nothing does. */
  get shortage(): Shortage | null {
    for (const { shortage } of this.#waiting) if (shortage !== null) return shortage;
    return null;
  }

  /** Calls nothing any more. What is under way goes on. */
  stop(): void {
    this.#stop.abort();
  }

  /** Stops, and closes every file once nothing is under way. */
  async close(): Promise<void> {
    this.stop();
    await Promise.all(this.#underWay);
    await Promise.all([...this.#handles].map((handle) => this.release(handle)));
  }

  /** `handle` is closed at the latest with everything else. */
  adopt(handle: FileHandle): void {
    this.#handles.add(handle);
  }

  /** Closes a file that {@link create} or {@link adopt} took in, unless it was closed already. */
  async release(handle: FileHandle): Promise<void> {
    if (this.#handles.delete(handle)) await handle.close();
  }

  /**
   * As {@link release}, for a file whose name was removed. The file is never truncated, although that would
   * free its blocks more gently: another process, such as a backup, may still be reading it.
   */
  async releaseRemoved(handle: FileHandle): Promise<void> {
    try {
      const { size } = await handle.stat();
      const { signal } = this.#stop;
      if (size > LARGE_FILE_BYTES) await delay(FREEING_DELAY_MS, undefined, { signal });
    } catch {
      // The storage is stopping, so the delay no longer matters.
    }
    await this.release(handle);
  }

  path(name: string): string {
    return join(this.folder, name);
  }

  /** Does `work`, then calls `onDone`; a failure of `work` is the storage's. */
  run<Result>(doing: string, work: () => Promise<Result>, onDone: (result: Result) => void): void {
    const settled = this.#settle(doing, work);
    this.#underWay.add(settled);
    void settled.then((outcome) => {
      this.#underWay.delete(settled);
      if (outcome !== null && !this.isStopped) onDone(outcome.result);
    });
  }

  /** A new, empty file, readable as well. */
  async create(path: string): Promise<FileHandle> {
    if (!this.#hasFolder) {
      await this.#whenThereIs(() => fs.mkdir(this.folder, { recursive: true, mode: 0o700 }));
      await this.#syncFolder(dirname(this.folder));
      this.#hasFolder = true;
    }
    const handle = await this.#whenThereIs(() => fs.open(path, "wx+", 0o600));
    this.adopt(handle);
    return handle;
  }

  /** The file at `path` once more, for writes past the system's cache; null: those are not to be had. */
  async openDirect(path: string): Promise<FileHandle | null> {
    if (!("O_DIRECT" in constants)) return null;
    // Whatever the reason is, the file can be written without.
    const handle = await fs.open(path, constants.O_WRONLY | constants.O_DIRECT).catch(() => null);
    if (handle !== null) this.adopt(handle);
    return handle;
  }

  /** Writes all of `bytes` at `position`, however long it takes to find room for them. */
  async write(handle: FileHandle, bytes: Uint8Array, position: number): Promise<void> {
    let written = 0;
    await this.#whenThereIs(async () => {
      while (written < bytes.length) {
        const length = bytes.length - written;
        const result = await handle.write(bytes, written, length, position + written);
        written += result.bytesWritten;
      }
    });
  }

  /** Gives the file its final name, durably. */
  async publish(from: string, to: string): Promise<void> {
    await this.#whenThereIs(() => fs.rename(from, to));
    await this.#syncFolder(this.folder);
  }

  async remove(path: string): Promise<void> {
    await fs.rm(path, { force: true });
  }

  async #settle<Result>(
    doing: string,
    work: () => Promise<Result>,
  ): Promise<{ readonly result: Result } | null> {
    try {
      return { result: await work() };
    } catch (error) {
      if (!this.isStopped) {
        this.stop();
        this.#onFailure(fromSystemError(this.folder, doing, error));
      }
      return null;
    }
  }

  /** Makes the names in `folder` survive a power cut. */
  async #syncFolder(folder: string): Promise<void> {
    const handle = await this.#whenThereIs(() => fs.open(folder, "r"));
    try {
      await handle.sync();
    } finally {
      await handle.close();
    }
  }

  /** Does `work`, again and again while the machine is short of what it takes. */
  async #whenThereIs<Result>(work: () => Promise<Result>): Promise<Result> {
    const waiting: { shortage: Shortage | null } = { shortage: null };
    this.#waiting.add(waiting);
    try {
      for (;;) {
        try {
          return await work();
        } catch (error) {
          waiting.shortage = shortageOf(errorCode(error));
          if (waiting.shortage === null) throw error;
        }
        await delay(SHORTAGE_RETRY_MS, undefined, { signal: this.#stop.signal });
      }
    } finally {
      this.#waiting.delete(waiting);
    }
  }
}
