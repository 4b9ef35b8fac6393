import type { User } from "../../../../budget/pool.ts";
import type { Clock, Timer } from "../../../../ports/clock.ts";
import { MemoryCharge } from "../../memory-charge.ts";
import type { Permit } from "../semaphore.ts";

/** An upload is slow if it has not arrived this long after it got its memory. */
const SLOW_MS = 500;

interface Upload {
  readonly user: User;
  readonly bytes: number;
  timer: Timer | null;
  isSlow: boolean;
}

/** One request's part of the memory budget, and of its connection's large requests. */
export class HeldRequest extends MemoryCharge {
  permit: Permit | null = null;
  /** Its size as protobuf. */
  messageBytes = 0;
  #upload: Upload | null = null;

  /** Counts what it holds now among the uploads of `user`, or of nobody. */
  setUploader(user: User | null): void {
    const before = this.#upload;
    if (before !== null) {
      before.timer?.cancel();
      before.user.uploadBytes -= before.bytes;
      if (before.isSlow) before.user.slowUploadBytes -= before.bytes;
    }
    this.#upload = user === null ? null : { user, bytes: this.bytes, timer: null, isSlow: false };
    if (user !== null) user.uploadBytes += this.bytes;
  }

  /**
   * Call while waiting for the client's data. Unless {@link setUploader} is called soon, the upload
   * counts as slow.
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
