import { spawn } from "node:child_process";

/**
 * `read` returns when this process ends. `send` fails once the job has ended, and the loop stops
 * then, because its id may be reused. Only /proc shows the session's other groups, such as that of
 * `timeout`. After the name, a line of `stat` has the state, the parent, the group and the session.
 */
const SCRIPT = `trap "" INT TERM HUP QUIT USR1 USR2 ALRM
job=$1 left=$2
send() {
  signal=$1
  kill -s $signal -- "-$job"
  ended=$?
  for stat in /proc/[0-9]*/stat; do
    read -r line <"$stat" || continue
    set -- \${line##*) }
    [ "$4" = "$job" ] && [ "$3" != "$job" ] && kill -s $signal "\${line%% *}" && ended=0
  done
  return $ended
}
read -r _
send TERM
while send 0; do
  [ $((left -= 1)) -ge 0 ] || { send KILL; exit; }
  sleep 1
done`;

/**
 * Stops a job's session if this process dies before the result is disposed. After a SIGKILL,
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
