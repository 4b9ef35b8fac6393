import { readdirSync } from "node:fs";

import { openSnapshot } from "./find-snapshots.ts";
import type { SnapshotPosition } from "./find-snapshots.ts";
import type { DirectoryListener } from "../contracts/directory-listener.ts";
import type { StoredSnapshot } from "./snapshot-store.ts";

interface PendingOpen {
  readonly position: SnapshotPosition;
  readonly stored: Promise<StoredSnapshot | null>;
  isWanted: boolean;
}

/**
 * Speculatively reads the newest snapshot file before the database has confirmed which one is
 * current. After a crash the newest file may be unreferenced, in which case the right one is read
 * instead.
 */
export class SnapshotPrefetcher {
  readonly #folder: string;
  readonly #listener: Pick<DirectoryListener, "onSnapshotRead" | "onSnapshotAgain">;
  #opening: PendingOpen | null = null;

  constructor(
    folder: string,
    listener: Pick<DirectoryListener, "onSnapshotRead" | "onSnapshotAgain">,
  ) {
    this.#folder = folder;
    this.#listener = listener;
    const newest = newestIn(folder);
    if (newest !== null) this.#opening = this.#begin(newest);
  }

  /**
   * Returns the open snapshot file for `position`, the snapshot position recorded in the database.
   * Returns null if that position is index 0, which means that there is no snapshot yet.
   * @throws StorageError as {@link openSnapshot} does.
   */
  open(position: SnapshotPosition): Promise<StoredSnapshot | null> {
    const opening = this.#opening;
    const isSamePosition =
      opening?.position.lastIncludedIndex === position.lastIncludedIndex &&
      opening.position.lastIncludedTerm === position.lastIncludedTerm;
    if (opening !== null && isSamePosition) return opening.stored;
    if (opening !== null) {
      void this.close();
      this.#listener.onSnapshotAgain();
    }
    this.#opening = this.#begin(position);
    return this.#opening.stored;
  }

  /** Cancels the read and closes the file. */
  async close(): Promise<void> {
    const opening = this.#opening;
    if (opening === null) return;
    opening.isWanted = false;
    const stored = await opening.stored.catch(() => null);
    await stored?.handle.close();
  }

  #begin(position: SnapshotPosition): PendingOpen {
    const opening: PendingOpen = {
      position,
      isWanted: true,
      stored: openSnapshot(this.#folder, position, (chunk) => {
        if (opening.isWanted) this.#listener.onSnapshotRead(chunk);
        return opening.isWanted;
      }),
    };
    // Avoid an unhandled rejection. The caller of `open` still gets this error, unless opening the
    // database fails first.
    opening.stored.catch(() => undefined);
    return opening;
  }
}

function newestIn(folder: string): SnapshotPosition | null {
  const positions = namesIn(folder).flatMap((name) => {
    const [, index, term] = /^(\d+)-(\d+)\.snap$/u.exec(name) ?? [];
    return index === undefined
      ? []
      : [{ lastIncludedIndex: Number(index), lastIncludedTerm: Number(term) }];
  });
  return positions.toSorted((a, b) => b.lastIncludedIndex - a.lastIncludedIndex)[0] ?? null;
}

/**
 * Lists the folder, or returns an empty list if it is missing or unreadable. Such an error is
 * reported later, when the folder is actually needed.
 */
function namesIn(folder: string): string[] {
  try {
    return readdirSync(folder);
  } catch {
    return [];
  }
}
