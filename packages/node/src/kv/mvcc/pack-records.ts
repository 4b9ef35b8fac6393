import type { PackedRecords } from "@quorate/wire";
import { unclearedBytes } from "@quorate/wire";
import { leaseIdOf } from "../lease-id.ts";
import type { VersionStore } from "./version-store.ts";

/** Copies the records of `versions` for a reply. The store keeps each key right before its value. */
export function packRecords(
  store: VersionStore,
  versions: readonly number[],
  keysOnly: boolean,
): PackedRecords {
  let sizeBytes = 0;
  for (const version of versions) {
    sizeBytes += keysOnly ? store.keyBytesOf(version) : store.bytesOf(version);
  }
  const bytes = unclearedBytes(sizeBytes);
  const columns: PackedRecords["columns"][number][] = [];
  let at = 0;
  for (const version of versions) {
    const keyBytes = store.keyBytesOf(version);
    const pairBytes = keysOnly ? keyBytes : store.bytesOf(version);
    const fields = store.fieldsOf(version);
    store.copyPair(version, pairBytes, bytes, at);
    at += pairBytes;
    columns.push(keyBytes, pairBytes - keyBytes);
    columns.push(fields.createRevision, fields.modRevision, fields.version, leaseIdOf(fields));
  }
  return { bytes, columns };
}
