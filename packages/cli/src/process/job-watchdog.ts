import { spawn } from "node:child_process";

/** `read` returns when this process ends. The loop stops with the group, whose id may be reused. */
const SCRIPT = `trap "" INT TERM HUP QUIT USR1 USR2 ALRM
read -r _
kill -s TERM -- "-$1"
left=$2
while kill -s 0 -- "-$1"; do
  [ $((left -= 1)) -ge 0 ] || { kill -s KILL -- "-$1"; exit; }
  sleep 1
done`;

/**
 * Stops a job's process group if this process dies before the result is disposed. After a SIGKILL,
 * nothing renews the lock, and the job would run on beside the next holder's.
 */
export function startWatchdog(groupId: number, graceMs: number): Disposable {
  const args = [groupId, Math.ceil(graceMs / 1000)].map(String);
  // It must escape a signal to this process's group, or to all that are named "quorate".
  const shell = spawn("/bin/sh", ["-c", SCRIPT, "watchdog", ...args], {
    detached: true,
    env: {},
    stdio: ["pipe", "ignore", "ignore"],
  });
  shell.on("error", () => undefined);
  return { [Symbol.dispose]: () => void shell.kill("SIGKILL") };
}
