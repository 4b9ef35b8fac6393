import { QuorateError } from "@quorate/wire";

/**
 * - `foreign`: the bytes are not a snapshot of this store.
 * - `unsupportedVersion`: another version of the software wrote it.
 * - `application`: it holds an application's state, but this node was started without that
 * application.
 * - `damaged`: a checksum, a length, a count or a record is wrong.
 * - `truncated`: the bytes end before the snapshot does.
 */
export type KvSnapshotErrorCode =
  | "foreign"
  | "unsupportedVersion"
  | "application"
  | "damaged"
  | "truncated";

/** The bytes are not a complete, valid snapshot of the store. The store is unchanged. */
export class KvSnapshotError extends QuorateError {
  override readonly name = "KvSnapshotError";
  override readonly code: KvSnapshotErrorCode;

  constructor(code: KvSnapshotErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}

export function damagedSnapshotError(what: string): KvSnapshotError {
  return new KvSnapshotError("damaged", `the snapshot is damaged: ${what}`);
}
