import type { Hello } from "@quorate/wire";
import { BASE_LEVEL, NEWEST_LEVEL } from "../kv/primitives/features.ts";
import type { PeerRows } from "../storage/directory/waiting-directory.ts";
import type { NodeEnvironment } from "./replica.ts";
import type { Roster } from "./roster.ts";

/**
 * An {@link UpgradeHold} blocks automatic upgrades of the data format. The hold is saved in the
 * data directory's table of peers, as a row for a fake peer with this id. That row's `bootNumber`
 * field is reused to store the blocked store level. No real node can have this id, so earlier
 * releases ignore the row.
 */
const HOLD_FAKE_PEER_ID = "(hold)";

interface Dependencies extends NodeEnvironment {
  readonly roster: Roster;
}

/**
 * The store level normally rises automatically once every member supports a newer one. An upgrade
 * hold blocks that until an operator runs `quorate finish-upgrade`, so that nodes can still be
 * downgraded (design decision 45).
 *
 * The hold cannot be a log entry, because the previous release must be able to apply the whole log.
 * Instead, members announce the hold in their `Hello` handshakes, and each member saves it to disk.
 * A hold records the level that it blocks, and ends when the store reaches that level.
 */
export class UpgradeHold {
  readonly #node: Dependencies;

  constructor(node: Dependencies) {
    this.#node = node;
  }

  /** The level that the hold blocks until an operator enables it. 0 if there is no hold. */
  get blockedLevel(): number {
    return Math.max(this.#node.config.holdUpgrades ? NEWEST_LEVEL : 0, this.#recordedLevel);
  }

  /** A level below {@link BASE_LEVEL} is never held, because this release cannot write at it. */
  get isHeld(): boolean {
    const { level } = this.#node.store;
    return level >= BASE_LEVEL && Math.min(this.blockedLevel, NEWEST_LEVEL) > level;
  }

  /**
   * The row in the table of peers that stores the hold, or no rows if no hold is saved. Cluster
   * recovery copies the row into the new data directory.
   */
  get peerTableRows(): PeerRows {
    const row = this.#node.directory.peerIdentity(HOLD_FAKE_PEER_ID);
    return row === null ? [] : [[HOLD_FAKE_PEER_ID, row]];
  }

  /**
   * Saves a hold to disk, if a peer's `Hello` or this node's `holdUpgrades` setting asks for one.
   * Call with the `Hello` of each peer whose handshake is accepted.
   */
  persistRequestedHold({ heldLevel = 0 }: Pick<Hello, "heldLevel"> = {}): void {
    const { store, directory } = this.#node;
    const level = Math.max(heldLevel, this.blockedLevel);
    if (level <= Math.max(store.level, this.#recordedLevel)) return;
    const row = { incarnation: "-", bootNumber: level, bootId: "-" };
    directory.rememberPeer(HOLD_FAKE_PEER_ID, row, () => undefined);
  }

  get #recordedLevel(): number {
    return this.#node.directory.peerIdentity(HOLD_FAKE_PEER_ID)?.bootNumber ?? 0;
  }
}
