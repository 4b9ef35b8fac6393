import { QuorateError } from "../protocol/errors.ts";

/**
 * - `foreign`: the data is not a backup.
 * - `unsupportedVersion`: a newer version of Quorate wrote it.
 * - `incomplete`: it has no trailer, so it was cut short.
 * - `damaged`: it differs from what was written.
 * - `file`: the system could not read or write the file. The `cause` is its error.
 */
export type BackupErrorCode = "foreign" | "unsupportedVersion" | "incomplete" | "damaged" | "file";

/**
 * A backup cannot be read or written. The message omits the file name, so that the caller can
 * prefix it.
 */
export class BackupError extends QuorateError {
  override readonly name = "BackupError";
  override readonly code: BackupErrorCode;

  constructor(code: BackupErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}
