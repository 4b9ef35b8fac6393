import type { PackedRecords } from "@quorate/wire";
import { copyShared, unclearedBytes } from "@quorate/wire";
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
    const pair = keysOnly ? store.keyOf(version) : store.pairOf(version);
    const keyBytes = store.keyBytesOf(version);
    const fields = store.fieldsOf(version);
    copyShared(pair, bytes, at);
    at += pair.length;
    columns.push(keyBytes, pair.length - keyBytes);
    columns.push(fields.createRevision, fields.modRevision, fields.version, leaseIdOf(fields));
  }
  return { bytes, columns };
}
