import type { LogEntry, RaftMessage } from "@quorate/wire";
import { upgradeLevelOf } from "../kv/commands/command-codec.ts";
import { upgradedLevel } from "../kv/primitives/features.ts";
import type { Storage } from "../ports/storage.ts";
import type { PersistBatch } from "../raft/index.ts";
import type { NodeEnvironment } from "./replica.ts";

/**
 * Keeps an `upgrade` entry, even an uncommitted one, away from peers whose release is too old for
 * it. Such an entry raises the store's level. An old release would apply it as a no-op, and so
 * diverge from the nodes that do upgrade.
 */
export class UpgradeGuard {
  readonly #node: NodeEnvironment;
  readonly #onLevelRaised: () => void;
  /** The highest `upgrade` level in the log, and the index of the first entry with that level. */
  #highestUpgrade = { index: 0, level: 0 };

  /**
   * `onLevelRaised` must disconnect the peers whose release does not support
   * {@link UpgradeGuard.requiredPeerLevel}.
   */
  constructor(node: NodeEnvironment, onLevelRaised: () => void) {
    this.#node = node;
    this.#onLevelRaised = onLevelRaised;
    // Older entries are committed, and raise the store's level when they are replayed.
    this.#scanForUpgrades(node.directory.recovered.entries);
  }

  /** The level that a peer must support. */
  get requiredPeerLevel(): number {
    return Math.max(this.#node.store.level, this.#highestUpgrade.level);
  }

  /**
   * Call before a message is sent, to look for an `upgrade` entry in it. The check in
   * {@link wrapStorage} is not enough, because a leader sends its entries before it stores them.
   */
  beforeSend(message: RaftMessage): void {
    if (message.type === "AppendEntries" && this.#scanForUpgrades(message.entries)) {
      this.#onLevelRaised();
    }
  }

  /**
   * Wraps the storage, so that the directory's format is upgraded before the `upgrade` entry is
   * written.
   */
  wrapStorage(storage: Storage): Storage {
    return {
      get recovered() {
        return storage.recovered;
      },
      persist: (batch, done) => {
        this.#beforePersist(batch);
        storage.persist(batch, done);
      },
      readEntries: (...read) => storage.readEntries(...read),
      sizeBytes: () => storage.sizeBytes(),
      close: () => storage.close(),
    };
  }

  #beforePersist({ entries, snapshot }: PersistBatch): void {
    const overwritesFromIndex = snapshot?.keepsLog === false ? 0 : (entries[0]?.index ?? Infinity);
    // If the `upgrade` entry is truncated, peers on older releases may connect again. The data
    // directory keeps its upgraded format.
    if (overwritesFromIndex <= this.#highestUpgrade.index) {
      this.#highestUpgrade = { index: 0, level: 0 };
    }
    if (this.#scanForUpgrades(entries)) this.#onLevelRaised();
    this.#node.directory.requireStoreLevel(this.#highestUpgrade.level);
  }

  /** Returns whether the level has risen. */
  #scanForUpgrades(entries: readonly LogEntry[]): boolean {
    const before = this.#highestUpgrade;
    for (const entry of entries) {
      const level = entry.kind === "command" ? upgradeLevelOf(entry.data) : 0;
      if (level <= this.#highestUpgrade.level) continue;
      this.#highestUpgrade = { index: entry.index, level: upgradedLevel(1, level) };
    }
    return this.#highestUpgrade !== before;
  }
}
