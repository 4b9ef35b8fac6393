import { readdirSync } from "node:fs";

import { openSnapshot } from "./find-snapshots.ts";
import type { SnapshotPlace } from "./find-snapshots.ts";
import type { DirectoryListener } from "../open-storage.ts";
import type { StoredSnapshot } from "./snapshot-store.ts";

interface Opening {
  readonly place: SnapshotPlace;
  readonly stored: Promise<StoredSnapshot | null>;
  isWanted: boolean;
}

/**
 * The snapshot of a directory, read before the database tells which one it is: mostly the newest
 * file. After a crash that may be one that nothing refers to; then the right one is read.
 */
export class OpeningSnapshot {
  readonly #folder: string;
  readonly #listener: Pick<DirectoryListener, "onSnapshotRead" | "onSnapshotAgain">;
  #opening: Opening | null = null;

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
   * The open file of the snapshot at `place`, which the database tells; null: it is the point before the
   * first entry.
   *
   * @throws StorageError as {@link openSnapshot} does.
   */
  open(place: SnapshotPlace): Promise<StoredSnapshot | null> {
    const opening = this.#opening;
    const isIt =
      opening?.place.lastIncludedIndex === place.lastIncludedIndex &&
      opening.place.lastIncludedTerm === place.lastIncludedTerm;
    if (opening !== null && isIt) return opening.stored;
    if (opening !== null) {
      void this.close();
      this.#listener.onSnapshotAgain();
    }
    this.#opening = this.#begin(place);
    return this.#opening.stored;
  }

  /** Nobody wants it any more. */
  async close(): Promise<void> {
    const opening = this.#opening;
    if (opening === null) return;
    opening.isWanted = false;
    const stored = await opening.stored.catch(() => null);
    await stored?.handle.close();
  }

  #begin(place: SnapshotPlace): Opening {
    const opening: Opening = {
      place,
      isWanted: true,
      stored: openSnapshot(this.#folder, place, (piece) => {
        if (opening.isWanted) this.#listener.onSnapshotRead(piece);
        return opening.isWanted;
      }),
    };
    // Told to whoever asks for it, unless the database is refused: then that is what is told.
    opening.stored.catch(() => undefined);
    return opening;
  }
}

function newestIn(folder: string): SnapshotPlace | null {
  const places = namesIn(folder).flatMap((name) => {
    const [, index, term] = /^(\d+)-(\d+)\.snap$/u.exec(name) ?? [];
    return index === undefined
      ? []
      : [{ lastIncludedIndex: Number(index), lastIncludedTerm: Number(term) }];
  });
  return places.toSorted((a, b) => b.lastIncludedIndex - a.lastIncludedIndex)[0] ?? null;
}

/** None where there is no folder, or none that can be read: whoever needs it will say so. */
function namesIn(folder: string): string[] {
  try {
    return readdirSync(folder);
  } catch {
    return [];
  }
}
