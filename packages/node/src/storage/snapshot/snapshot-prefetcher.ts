import { readdirSync } from "node:fs";

import { openSnapshot } from "./find-snapshots.ts";
import type { SnapshotPosition } from "./find-snapshots.ts";
import type { DirectoryListener } from "../contracts/directory-listener.ts";
import type { StoredSnapshot } from "./snapshot-store.ts";

/** A snapshot file that is being opened and read. */
interface PendingOpen {
  readonly position: SnapshotPosition;
  readonly snapshot: Promise<StoredSnapshot | null>;
  /** False once the read has been cancelled. */
  isWanted: boolean;
}

/**
 * Speeds up a node's start by reading the newest snapshot file while the database is still being
 * opened. This is a guess, because only the database records which snapshot is current. After a
 * crash, an older snapshot may be the current one. The prefetcher then calls `onSnapshotAgain`, so
 * that the listener discards what it has received, and reads the older file.
 */
export class SnapshotPrefetcher {
  readonly #folder: string;
  readonly #listener: Pick<DirectoryListener, "onSnapshotRead" | "onSnapshotAgain">;
  #pendingOpen: PendingOpen | null = null;

  constructor(
    folder: string,
    listener: Pick<DirectoryListener, "onSnapshotRead" | "onSnapshotAgain">,
  ) {
    this.#folder = folder;
    this.#listener = listener;
    const newest = newestSnapshotIn(folder);
    if (newest !== null) this.#pendingOpen = this.#startReading(newest);
  }

  /**
   * Returns the open snapshot file for `position`, the snapshot position recorded in the database.
   * Returns null if that position is index 0, which means that there is no snapshot yet.
   * @throws StorageError as {@link openSnapshot} does.
   */
  open(position: SnapshotPosition): Promise<StoredSnapshot | null> {
    const pendingOpen = this.#pendingOpen;
    const isSamePosition =
      pendingOpen?.position.lastIncludedIndex === position.lastIncludedIndex &&
      pendingOpen.position.lastIncludedTerm === position.lastIncludedTerm;
    if (pendingOpen !== null && isSamePosition) return pendingOpen.snapshot;
    if (pendingOpen !== null) {
      void this.close();
      this.#listener.onSnapshotAgain();
    }
    this.#pendingOpen = this.#startReading(position);
    return this.#pendingOpen.snapshot;
  }

  /** Cancels the read and closes the file. */
  async close(): Promise<void> {
    const pendingOpen = this.#pendingOpen;
    if (pendingOpen === null) return;
    pendingOpen.isWanted = false;
    const stored = await pendingOpen.snapshot.catch(() => null);
    await stored?.handle.close();
  }

  #startReading(position: SnapshotPosition): PendingOpen {
    const pendingOpen: PendingOpen = {
      position,
      isWanted: true,
      snapshot: openSnapshot(this.#folder, position, (chunk) => {
        if (pendingOpen.isWanted) this.#listener.onSnapshotRead(chunk);
        return pendingOpen.isWanted;
      }),
    };
    // Avoid an unhandled rejection, because `open` may never be called. If it is called for this
    // snapshot, its caller still gets the error.
    pendingOpen.snapshot.catch(() => undefined);
    return pendingOpen;
  }
}

function newestSnapshotIn(folder: string): SnapshotPosition | null {
  const positions = listFolderOrEmpty(folder).flatMap((name) => {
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
function listFolderOrEmpty(folder: string): string[] {
  try {
    return readdirSync(folder);
  } catch {
    return [];
  }
}
