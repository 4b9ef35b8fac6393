import type { Hello } from "@quorate/wire";
import { NEWEST_LEVEL } from "../kv/primitives/features.ts";
import type { StoreLevel } from "../kv/primitives/features.ts";
import type { PeerRows } from "../storage/directory/waiting-directory.ts";
import type { NodeEnvironment } from "./replica.ts";
import type { Roster } from "./roster.ts";

/**
 * The hold is stored as a row in the table of peers, under an id that no node can have, so that
 * earlier releases ignore it.
 */
const HOLD_ROW = "(hold)";

interface Dependencies extends NodeEnvironment {
  readonly roster: Roster;
}

/**
 * An upgrade hold keeps the store at its current level (data format version) until an operator
 * finishes the upgrade (decision 45).
 *
 * The hold cannot be a log entry, because the previous release must be able to apply the whole log.
 * Instead members pass it on in their hellos, and each persists it. A hold applies to one target
 * level, so it ends once the store has reached that level.
 */
export class UpgradeHold {
  readonly #node: Dependencies;

  constructor(node: Dependencies) {
    this.#node = node;
  }

  /** The level that only an operator may enable, or 0. */
  get heldLevel(): number {
    return Math.max(this.#node.config.holdUpgrades ? NEWEST_LEVEL : 0, this.#recordedLevel);
  }

  get isHeld(): boolean {
    const { store, config } = this.#node;
    // A new cluster is never held. It starts at level 1, and stays at level 2 while an initial
    // member is down. Data from release 0.1 also has level 2, so that level counts as new only with
    // `auto-join`, which 0.1 lacks.
    const isNew = store.level <= (config.autoJoin ? 2 : 1);
    return !isNew && Math.min(this.heldLevel, NEWEST_LEVEL) > store.level;
  }

  /**
   * The level that the store is about to have. Requests wait for an automatic upgrade, but not for
   * one that needs an operator.
   */
  get expectedLevel(): StoreLevel {
    return this.isHeld ? this.#node.store.level : this.#node.roster.supportedLevel();
  }

  /** The hold's row, to copy into the new data directory during recovery. */
  get rows(): PeerRows {
    const row = this.#node.directory.peerIdentity(HOLD_ROW);
    return row === null ? [] : [[HOLD_ROW, row]];
  }

  /**
   * Persists the hold that a peer's hello or this node's own setting asks for. Call with the hello
   * of each admitted peer.
   */
  record({ heldLevel = 0 }: Pick<Hello, "heldLevel"> = {}): void {
    const { store, directory } = this.#node;
    const level = Math.max(heldLevel, this.heldLevel);
    if (level <= Math.max(store.level, this.#recordedLevel)) return;
    const row = { incarnation: "-", bootNumber: level, bootId: "-" };
    directory.rememberPeer(HOLD_ROW, row, () => undefined);
  }

  get #recordedLevel(): number {
    return this.#node.directory.peerIdentity(HOLD_ROW)?.bootNumber ?? 0;
  }
}
