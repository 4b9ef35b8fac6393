/**
 * `npm run prove -- --part` ends a script that has used up its time with a signal. The script stops
 * as it does after Ctrl-C, except that a failure that it has found still decides its exit code.
 */
import { INTERRUPTED } from "./read-options.ts";

export const TIME_UP_SIGNAL = "SIGALRM";

let isUp = false;

process.once(TIME_UP_SIGNAL, () => {
  isUp = true;
  if (!process.emit("SIGINT", "SIGINT")) process.exit(INTERRUPTED);
});

export function isTimeUp(): boolean {
  return isUp;
}

/** The exit code of a script that was stopped early. */
export function stoppedExitCode(hasFailed: boolean): number {
  return isUp && hasFailed ? 1 : INTERRUPTED;
}
