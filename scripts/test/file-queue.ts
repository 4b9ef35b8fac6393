import { existsSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

export interface QueuedFile {
  readonly file: string;
  /** `TMPDIR` while the file runs. */
  readonly temporaryFolder: string;
}

/**
 * Test files that several processes take in order. It lives in a folder, because node:test offers no
 * channel to its processes. Creating the file `N` takes item N; its duration is written there.
 */
export class FileQueue {
  readonly folder: string;
  readonly #items: readonly QueuedFile[];

  constructor(folder: string) {
    this.folder = folder;
    this.#items = JSON.parse(readFileSync(join(folder, "items"), "utf8")) as QueuedFile[];
  }

  static create(items: readonly QueuedFile[]): FileQueue {
    const folder = mkdtempSync(join(tmpdir(), "quorate-queue-"));
    writeFileSync(join(folder, "items"), JSON.stringify(items));
    return new FileQueue(folder);
  }

  /** Yields the items that no other process has taken. An item lasts until the next is requested. */
  *take(): Generator<QueuedFile> {
    for (const [index, item] of this.#items.entries()) {
      const path = join(this.folder, String(index));
      try {
        writeFileSync(path, "", { flag: "wx" });
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code === "EEXIST") continue;
        throw error;
      }
      const beganMs = performance.now();
      yield item;
      writeFileSync(path, String((performance.now() - beganMs) / 1000));
    }
  }

  /** The seconds of each file that was taken; null if its process ended before the file did. */
  taken(): Map<string, number | null> {
    const taken = new Map<string, number | null>();
    for (const [index, { file }] of this.#items.entries()) {
      const path = join(this.folder, String(index));
      if (!existsSync(path)) continue;
      const seconds = readFileSync(path, "utf8");
      taken.set(file, seconds === "" ? null : Number(seconds));
    }
    return taken;
  }
}
