import { crc32 } from "node:zlib";
import { KvStateMachine } from "@quorate/node/internal/kv/kv-state-machine";
import { KvSnapshotError } from "@quorate/node/internal/kv/encoding/snapshot-error";
import {
  BLOCK_HEADER_BYTES,
  PREAMBLE_BYTES,
} from "@quorate/node/internal/kv/encoding/snapshot-format";

/** Offset of the records in a snapshot's first block. The header record comes first. */
const FIRST_BODY_OFFSET = PREAMBLE_BYTES + BLOCK_HEADER_BYTES;
/** Offset of the revision's lowest byte. The revision is the header record's first field. */
const REVISION_LOW_BYTE_OFFSET = FIRST_BODY_OFFSET + 8;

/** Alters the state in a complete snapshot, and repairs the checksums. */
export function forge(snapshot: Buffer): void {
  const end = FIRST_BODY_OFFSET + snapshot.readUInt32BE(PREAMBLE_BYTES);
  snapshot.writeUInt8(snapshot.readUInt8(REVISION_LOW_BYTE_OFFSET) ^ 1, REVISION_LOW_BYTE_OFFSET);
  snapshot.writeUInt32BE(crc32(snapshot.subarray(FIRST_BODY_OFFSET, end)), PREAMBLE_BYTES + 4);
}

/** Whether a starting node would accept these bytes as a snapshot. */
export function canRestore(snapshot: Uint8Array): boolean {
  const restorer = new KvStateMachine().restore();
  try {
    restorer.write(snapshot);
    restorer.finish();
    return true;
  } catch (error) {
    if (error instanceof KvSnapshotError) return false;
    throw error;
  }
}
