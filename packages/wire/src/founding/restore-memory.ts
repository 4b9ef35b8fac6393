import { memoryOfKeys, SNAPSHOT_BYTES_PER_KEY } from "../protocol/quota.ts";

const MIB = 1024 * 1024;

const BASE_BYTES = 224 * MIB;
const SIZE_FACTOR = 1.125;
/**
 * The memory allowed for the node itself while an application (a user's state machine) loads its
 * state from the backup. The node is idle then, and needs under 96 MiB. On top of this, the
 * estimate counts the application's state twice: as saved bytes, and as rebuilt state.
 * A higher value would refuse backups that can be restored.
 */
const IDLE_BYTES = 128 * MIB;

/**
 * Why a node with this memory limit cannot load the backup, or null if it can. The text completes a
 * sentence that starts with the node's name. The estimate covers only loading, which takes far less
 * memory than accepting writes at that size. The restored store may therefore be over its quota and
 * refuse to grow. That is acceptable, because it still serves reads and deletes.
 */
export function refuseForMemory(
  backup: { readonly sizeBytes: number; readonly keys: number; readonly applicationBytes?: number },
  limitBytes: number | undefined,
): string | null {
  const { sizeBytes, keys, applicationBytes = 0 } = backup;
  const payloadBytes = sizeBytes - SNAPSHOT_BYTES_PER_KEY * keys;
  const storeBytes = memoryOfKeys({ payloadBytes, keyCount: keys });
  const applicationLoadBytes =
    IDLE_BYTES + SIZE_FACTOR * (storeBytes - applicationBytes) + 2 * applicationBytes;
  const neededBytes = Math.max(BASE_BYTES + SIZE_FACTOR * storeBytes, applicationLoadBytes);
  if (limitBytes === undefined || neededBytes <= limitBytes) return null;
  const [needed, limit] = [Math.ceil(neededBytes / MIB), Math.floor(limitBytes / MIB)];
  return (
    `needs at least ${needed} MiB of memory to restore this backup, but its memory limit is ${limit} MiB: ` +
    "restart it with a higher limit, and repeat the restore"
  );
}
