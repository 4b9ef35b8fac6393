import { createHash } from "node:crypto";
import type { Reservation } from "../protocol/founding.ts";
import type { OriginId } from "../protocol/ids.ts";

const ORIGIN_DIGITS = 32;
/** A restored lineage's origin ends with this many leading digits of its backup's id. */
const BACKUP_DIGITS = 12;

/**
 * The origin of the lineage that a reservation would create. It follows from the plan, so racing
 * calls of `init` create the same lineage, and two plans are the same if their origins are.
 */
export function originOf({ founders, restore }: Omit<Reservation, "ballot">): OriginId {
  const parts = founders.map(({ id, incarnation }) => `${id}=${incarnation}`);
  if (restore !== undefined) parts.push(restore.backupId, String(restore.revision));
  if (restore?.unrecordedSinceMs !== undefined) parts.push(String(restore.unrecordedSinceMs));
  const backupSuffix = restore?.backupId.slice(0, BACKUP_DIGITS) ?? "";
  const hash = createHash("sha256").update(parts.join(",")).digest("hex");
  return hash.slice(0, ORIGIN_DIGITS - backupSuffix.length) + backupSuffix;
}

/** Whether the lineage began as a restore of this backup. */
export function isRestoredFrom(origin: OriginId | null | undefined, backupId: string): boolean {
  return origin?.endsWith(backupId.slice(0, BACKUP_DIGITS)) === true;
}
