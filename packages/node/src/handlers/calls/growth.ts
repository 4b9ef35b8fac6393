/**
 * The rule for a full state: a command must not grow it, unless it is declared with `allowWhenFull`.
 * Such commands share a reserve, which removals refill.
 */
import type { FullRoom } from "../messages/call-batch.ts";
import type { CallTransaction } from "../object-state/call-transaction.ts";

const STATE_IS_FULL =
  "it would grow the state, and the quota that it shares with the keys is used up";
const STORE_IS_FULL =
  "its keys and changes would grow the store, whose keys and state have reached their limit";
const REMEDY =
  "delete what quorate why read-only shows, or raise the nodes' memory limit or their setting store-max-bytes";
const NO_REFILL =
  "The state is so far beyond its limit that removed objects do not refill the reserve until it shrinks, or the members restart";

/** A full state's room, as the earlier commands of the draft have left it. */
export interface DraftRoom extends FullRoom {
  readonly usedReserveBytes: number;
}

/** What one command would add to a full state. It is weighed, because a merge shows it too late. */
export interface Growth {
  readonly isGrowing: boolean;
  /** What it takes from the reserve. Negative if it refills it. */
  readonly reserveBytes: number;
  /** Whether the keys that it writes are a part of the growth. */
  readonly includesKeys: boolean;
}

/**
 * A removed object may still be elsewhere in the state. It counts as freed, until merges show that
 * the state keeps growing all the same.
 */
export function weighGrowth(transaction: CallTransaction, room: DraftRoom): Growth {
  const includesKeys = transaction.chargedBytes > 0;
  // Removals refill the reserve even in an overgrown state, or it could not be emptied. But keys
  // grow the store at once, so they get less benefit of the doubt.
  const isDoubted = room.kind === "farOvergrown" || (room.kind === "overgrown" && includesKeys);
  const reserveBytes = transaction.growthBytes(-room.usedReserveBytes, !isDoubted);
  const growthBytes = room.kind === "full" ? reserveBytes : transaction.growthBytes(0, false);
  return { isGrowing: growthBytes > 0, reserveBytes, includesKeys };
}

/** Why the command must fail, or null if it may take effect. */
export function refuseGrowth(
  growth: Growth,
  room: DraftRoom,
  isAllowedWhenFull: boolean,
): string | null {
  const problem = `${growth.includesKeys ? STORE_IS_FULL : STATE_IS_FULL}: ${REMEDY}`;
  if (growth.isGrowing && !isAllowedWhenFull) {
    return `${problem}. If this command helps to make room, declare it with { allowWhenFull: true }`;
  }
  const leftBytes = room.reserveBytes - room.usedReserveBytes;
  if (growth.reserveBytes <= leftBytes) return null;
  const shortage = `${problem}. It needs ${growth.reserveBytes} bytes, and the reserve for allowWhenFull has ${leftBytes} of ${room.reserveBytes} left`;
  return room.kind === "farOvergrown" ? `${shortage}. ${NO_REFILL}` : shortage;
}
