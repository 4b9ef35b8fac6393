import type { User } from "../../../../budget/pool.ts";
import type { Clock, Timer } from "../../../../ports/clock.ts";
import { MemoryCharge } from "../../memory-charge.ts";
import type { Permit } from "../semaphore.ts";

/**
 * An upload (a large request being received) is slow if it is still incomplete this long after its
 * memory was granted.
 */
const SLOW_MS = 500;

interface Upload {
  readonly user: User;
  readonly bytes: number;
  timer: Timer | null;
  isSlow: boolean;
}

/**
 * The resources that one request holds: its charge to the memory budget, and its permit under the
 * connection's limit on large requests.
 */
export class HeldRequest extends MemoryCharge {
  permit: Permit | null = null;
  /** The request's size in protobuf encoding. */
  messageBytes = 0;
  #upload: Upload | null = null;

  /**
   * Counts this request as an upload of `user`, by adding the request's reserved bytes to
   * `user.uploadBytes`. Each call first undoes the previous call, so passing null ends the upload.
   */
  setUploader(user: User | null): void {
    const previousUpload = this.#upload;
    if (previousUpload !== null) {
      previousUpload.timer?.cancel();
      previousUpload.user.uploadBytes -= previousUpload.bytes;
      if (previousUpload.isSlow) previousUpload.user.slowUploadBytes -= previousUpload.bytes;
    }
    this.#upload = user === null ? null : { user, bytes: this.bytes, timer: null, isSlow: false };
    if (user !== null) user.uploadBytes += this.bytes;
  }

  /**
   * Starts the timer that marks the current upload as slow after `SLOW_MS`. Call it while waiting
   * for the client's data. The next call of {@link setUploader} cancels the timer.
   */
  startSlowTimer(clock: Clock): void {
    const upload = this.#upload;
    if (upload === null) return;
    upload.timer ??= clock.after(SLOW_MS, () => {
      upload.isSlow = true;
      upload.user.slowUploadBytes += upload.bytes;
    });
  }

  close(): void {
    this.setUploader(null);
    this.release();
    this.permit?.release();
  }
}
