import type { Hello } from "@quorate/wire";
import { NEWEST_LEVEL } from "../kv/primitives/features.ts";
import type { StoreLevel } from "../kv/primitives/features.ts";
import type { PeerRows } from "../storage/directory/waiting-directory.ts";
import type { NodeEnvironment } from "./replica.ts";
import type { Roster } from "./roster.ts";

/**
 * An {@link UpgradeHold}, which blocks an automatic upgrade of the data format, is saved in the
 * table of peers as a fake peer with this id. The row's `bootNumber` stores the blocked format
 * version. No real node can have this id, so earlier releases ignore the row.
 */
const HOLD_FAKE_PEER_ID = "(hold)";

interface Dependencies extends NodeEnvironment {
  readonly roster: Roster;
}

/**
 * An upgrade hold keeps the store at its current data format version until an operator finishes the
 * upgrade (decision 45). That version is called the store's level.
 * The hold cannot be a log entry, because the previous release must be able to apply the whole log.
 * Instead members tell each other about the hold in their `Hello` handshakes, and each persists it.
 * A hold names the level that it blocks, and ends once the operator has raised the store to that
 * level.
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

  get isHeld(): boolean {
    const { store, config } = this.#node;
    // A hold applies only to an upgraded cluster, never to a new cluster. Level 1 means a new
    // store. Level 2 can mean either a new store that is waiting for an initial member to come up,
    // or a store written by release 0.1. That release has no `auto-join` setting, so a level 2
    // store is known to be new only if `auto-join` is set.
    const isNewCluster = store.level <= (config.autoJoin ? 2 : 1);
    return !isNewCluster && Math.min(this.blockedLevel, NEWEST_LEVEL) > store.level;
  }

  /**
   * The level that the store will reach through automatic upgrades. A request that needs a level up
   * to this one can wait for the upgrade. A request that needs a higher level does not wait.
   */
  get expectedLevel(): StoreLevel {
    return this.isHeld ? this.#node.store.level : this.#node.roster.commonSupportedLevel();
  }

  /** The hold's row, to copy into the new data directory during recovery. */
  get peerTableRows(): PeerRows {
    const row = this.#node.directory.peerIdentity(HOLD_FAKE_PEER_ID);
    return row === null ? [] : [[HOLD_FAKE_PEER_ID, row]];
  }

  /**
   * Persists the hold that a peer's hello or this node's own setting asks for. Call with the hello
   * of each admitted peer.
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
