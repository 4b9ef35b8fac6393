import type { Hello } from "@quorate/wire";
import { NEWEST_LEVEL } from "../kv/primitives/features.ts";
import type { PeerRows } from "../storage/directory/waiting-directory.ts";
import type { PeerTable } from "./copy-records.ts";

/** A row in the table of peers, under an id that no node can have, so that earlier releases ignore it. */
const HOLD_ROW = "(hold)";

export interface UpgradeHoldOptions extends PeerTable {
  readonly store: { readonly level: number };
  /** The setting `hold-upgrades`. */
  readonly isSet: boolean;
  /** The setting `auto-join`. */
  readonly autoJoin: boolean;
}

/**
 * Whether the store must keep its level until an operator finishes the upgrade (decision 45).
 *
 * The hold cannot be in the log, because the previous release must be able to apply that. Instead
 * members pass it on in their hellos, and each records it. It names a level, so it ends once the
 * store has that level.
 */
export class UpgradeHold {
  readonly #options: UpgradeHoldOptions;

  constructor(options: UpgradeHoldOptions) {
    this.#options = options;
  }

  /** The level that only an operator may enable, or 0. */
  get heldLevel(): number {
    const { isSet, peerStart } = this.#options;
    return Math.max(isSet ? NEWEST_LEVEL : 0, peerStart(HOLD_ROW)?.bootNumber ?? 0);
  }

  get isHeld(): boolean {
    const { store, autoJoin } = this.#options;
    // A new cluster starts at level 1, and stays at level 2 while a founder is down. Release 0.1
    // also stores level 2, but it has no `auto-join`.
    const isNew = store.level <= (autoJoin ? 2 : 1);
    return !isNew && Math.min(this.heldLevel, NEWEST_LEVEL) > store.level;
  }

  /** The record, for the directory that a recovery creates. */
  get rows(): PeerRows {
    const row = this.#options.peerStart(HOLD_ROW);
    return row === null ? [] : [[HOLD_ROW, row]];
  }

  /** Call with the hello of each admitted peer. Also records this node's own setting. */
  record({ heldLevel = 0 }: Pick<Hello, "heldLevel"> = {}): void {
    const { store, peerStart, rememberPeer } = this.#options;
    const level = Math.max(heldLevel, this.heldLevel);
    if (level <= Math.max(store.level, peerStart(HOLD_ROW)?.bootNumber ?? 0)) return;
    rememberPeer(HOLD_ROW, { incarnation: "-", bootNumber: level, bootId: "-" }, () => undefined);
  }
}
