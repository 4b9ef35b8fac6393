import { createHash } from "node:crypto";
import type { Reservation } from "../protocol/founding.ts";
import type { OriginId } from "../protocol/ids.ts";

const ORIGIN_DIGITS = 32;
/** A restored cluster's origin id ends with this many leading digits of its backup's id. */
const BACKUP_DIGITS = 12;

/**
 * The origin id (unique identity) of the cluster that an init or restore plan would create. It is a
 * hash of the plan: the initial members (`founders`), the ids of their data directories
 * (`incarnation`), and the backup to restore, if any. So concurrent `init` calls create the same
 * cluster, and plans can be compared by their origin ids.
 */
export function originOf({ founders, restore }: Omit<Reservation, "ballot">): OriginId {
  const parts = founders.map(({ id, incarnation }) => `${id}=${incarnation}`);
  if (restore !== undefined) parts.push(restore.backupId, String(restore.revision));
  if (restore?.unrecordedSinceMs !== undefined) parts.push(String(restore.unrecordedSinceMs));
  const backupSuffix = restore?.backupId.slice(0, BACKUP_DIGITS) ?? "";
  const hash = createHash("sha256").update(parts.join(",")).digest("hex");
  return hash.slice(0, ORIGIN_DIGITS - backupSuffix.length) + backupSuffix;
}

/** Whether the cluster with this origin id was restored from this backup. */
export function isRestoredFrom(origin: OriginId | null | undefined, backupId: string): boolean {
  return origin?.endsWith(backupId.slice(0, BACKUP_DIGITS)) === true;
}
