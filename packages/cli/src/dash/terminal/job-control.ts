import { useApp, useStdout } from "ink";
import { useEffect, useRef } from "react";
import { MOUSE_OFF, MOUSE_ON } from "../controls/mouse.ts";

const HIDE_CURSOR = "\u001B[?25l";
const SHOW_CURSOR = "\u001B[?25h";

/** As a pid, 0 means every process of this job. */
const PROCESS_GROUP = 0;

/**
 * Restores the terminal before SIGTSTP stops the process. Sets it up again when the process
 * continues, and then calls `onResumed`, which must repaint everything.
 *
 * @returns the action of Ctrl-Z, for which a terminal in raw mode sends no signal.
 */
export function useJobControl(hasMouse: boolean, onResumed: () => void): () => void {
  const { suspendTerminal } = useApp();
  const { stdout } = useStdout();
  const stopJob = useRef<(() => void) | null>(null);
  useEffect(() => {
    if (process.platform === "win32") return undefined;
    let isMounted = true;
    let isReleased = false;
    const release = async (meanwhile?: () => void): Promise<void> => {
      if (isReleased) return;
      isReleased = true;
      stdout.write((hasMouse ? MOUSE_OFF : "") + SHOW_CURSOR);
      await suspendTerminal(() => meanwhile?.());
      isReleased = false;
      if (!isMounted) return;
      stdout.write((hasMouse ? MOUSE_ON : "") + HIDE_CURSOR);
      onResumed();
    };
    const stop = (pid: number): void => {
      // Without a listener the signal stops the process, and `kill` returns when it continues.
      process.off("SIGTSTP", onStop);
      process.kill(pid, "SIGTSTP");
      process.on("SIGTSTP", onStop);
    };
    const onStop = (): void => void release(() => stop(process.pid));
    // SIGSTOP cannot be caught, and the shell may have changed the terminal since.
    const onContinue = (): void => void release();
    stopJob.current = () => void release(() => stop(PROCESS_GROUP));
    process.on("SIGTSTP", onStop).on("SIGCONT", onContinue);
    return () => {
      isMounted = false;
      process.off("SIGTSTP", onStop).off("SIGCONT", onContinue);
    };
  }, [suspendTerminal, stdout, hasMouse, onResumed]);
  return () => stopJob.current?.();
}
