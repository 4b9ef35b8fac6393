import { readReplyStatus, readReplyValue } from "@quorate/wire";
import type { HandlerContext } from "./application-types.ts";

const LINES_PER_MINUTE = 20;

/**
 * Logs the application's commands that failed on this member. Such a failure could otherwise go
 * unnoticed: other members may have applied the command, and the client sees only the leader's
 * reply. A deliberate `RefusalError` is not logged.
 */
export class FailureLog {
  #minute = 0;
  #failuresThisMinute = 0;

  note(reply: Uint8Array, { index, timeMs }: HandlerContext): void {
    const status = readReplyStatus(reply);
    if (status === "ok" || status === "refused") return;
    // Rate-limit by the entry's timestamp rather than the local clock, so that all members log the
    // same entries and their output can be compared.
    const minute = Math.floor(timeMs / 60_000);
    this.#failuresThisMinute = minute === this.#minute ? this.#failuresThisMinute + 1 : 1;
    this.#minute = minute;
    if (this.#failuresThisMinute > LINES_PER_MINUTE) return;
    const rateLimitNote =
      this.#failuresThisMinute === LINES_PER_MINUTE ? " (no more are logged for this minute)" : "";
    console.error(
      `application: log index ${index}: ${JSON.stringify(readReplyValue(reply))}${rateLimitNote}`,
    );
  }
}
