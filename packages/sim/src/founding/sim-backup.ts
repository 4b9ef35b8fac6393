import { BackupEncoder } from "@quorate/wire/backup";
import type { BackupHeader } from "@quorate/wire/backup";
import type { UploadSource } from "@quorate/wire/founding";
import { KvState } from "@quorate/node/internal/kv/state/kv-state";
import { NEWEST_LEVEL, type StoreLevel } from "@quorate/node/internal/kv/primitives/features";
import { KvSnapshot } from "@quorate/node/internal/kv/snapshot/kv-snapshot";
import { SIM_CLUSTER_ID } from "../network/sim-fabric.ts";

/** A backup in memory. */
export interface SimBackup extends UploadSource {
  readonly bytes: Uint8Array;
}

/** A backup of a store that holds these keys, each written at a separate revision. */
export function simBackup(
  keys: Readonly<Record<string, string>>,
  header: Partial<BackupHeader> = {},
  level: StoreLevel = NEWEST_LEVEL,
): SimBackup {
  const state = new KvState();
  state.level = level;
  for (const [key, value] of Object.entries(keys)) {
    state.revision += 1;
    state.put(Buffer.from(key), Buffer.from(value), {
      revision: state.revision,
      sub: 0,
      lease: null,
    });
  }
  const snapshot = new KvSnapshot(state, null, () => undefined);
  const content: Uint8Array[] = [];
  for (let chunk; (chunk = snapshot.read(64 * 1024)) !== null;) content.push(chunk.slice());
  const encoder = new BackupEncoder({
    clusterId: SIM_CLUSTER_ID,
    origin: "saved",
    replaces: [],
    node: "n1",
    index: 40,
    term: 3,
    revision: state.revision,
    timeMs: 1.8e12,
    stateHash: state.digest(),
    keys: state.versions.keyCount,
    leases: 0,
    users: 0,
    hasApplication: false,
    contentVersion: Buffer.concat(content).readUInt32BE(4),
    isStale: false,
    ...header,
  });
  for (const chunk of content) encoder.add(chunk);
  const { trailer, summary } = encoder.finish();
  const bytes = Buffer.concat([encoder.start, ...content, trailer]);
  // Each read returns at most a quarter of the backup, so that even a small upload takes several
  // requests.
  const partBytes = Math.ceil(bytes.length / 4);
  const read = (offset: number, length: number): Promise<Uint8Array> =>
    Promise.resolve(bytes.subarray(offset, offset + Math.min(length, partBytes)));
  return { ...summary, bytes, read };
}
