/** The retention of an archiver that was given none. A default never shortens an existing archive. */
import { listFulls } from "@quorate/wire/backup";

import type { ArchiveTarget } from "../target.ts";
import { readClaimedRetentionMs } from "./writer-claim.ts";

const NEW_ARCHIVE_RETENTION_MS = 7 * 86_400_000;

/**
 * The retention with which the lineage was last written, or for a new lineage the longest of the
 * cluster's others. It is infinite if that is unknown, as after an archiver of 0.9 or a lost claim.
 */
export async function rememberedRetentionMs(
  target: ArchiveTarget,
  clusterId: string,
  lineage: string,
): Promise<number> {
  const retentionsMs = new Map<string, number>();
  for await (const { name, isFolder } of target.list(clusterId)) {
    if (!isFolder) continue;
    const folder = `${clusterId}/${name}`;
    const claimedMs = await readClaimedRetentionMs(target, folder);
    if (claimedMs !== null) retentionsMs.set(name, claimedMs);
    else if ((await listFulls(target, folder)).length > 0) retentionsMs.set(name, Infinity);
  }
  if (retentionsMs.size === 0) return NEW_ARCHIVE_RETENTION_MS;
  return retentionsMs.get(lineage) ?? Math.max(...retentionsMs.values());
}
