import { spawn } from "node:child_process";
import { addAbortListener } from "node:events";

import { type JobScope, sendSignal } from "./child-command.ts";

/**
 * The first `read` returns when the lock is lost or this process ends, and the second when it ends.
 * A round takes long on a busy host, so a process keeps the time.
 *
 * `send` fails once the job has ended, and the loop stops then, because its id may be reused. Only
 * /proc shows a session: after the name, a line of `stat` has the state, the parent, the group and
 * the session. In a shared session, a process is the job's if it has the mark, or its parent is
 * the job's. `known` remembers those, since the parent may end first. BusyBox's `kill` rejects `--`.
 */
const SCRIPT = `trap "" INT TERM HUP QUIT USR1 USR2 ALRM
job=$1 session=$2 grace=$3 known=" $1 "
is_jobs() {
  case $known in *" $1 "*) return 0 ;; *" $2 "*) ;; *)
    { cat /proc/$1/environ; ls -l /proc/$1/fd; } | grep -q "$MARK" || return 1 ;;
  esac
  known="$known$1 "
}
send() {
  signal=$1
  [ $session = $job ] && kill -$signal -$job
  ended=$?
  for stat in $(grep -lE "[)] [^XZ] [0-9]+ [0-9]+ $session [^)]*$" /proc/[0-9]*/stat); do
    read -r line <$stat || continue
    set -- \${line%% *} \${line##*) }
    if [ $session = $job ]; then [ $4 != $job ]; else is_jobs $1 $3; fi && kill -$signal $1 && ended=0
  done
  return $ended
}
read -r _
sleep $grace &
timer=$!
read -r _
send 0
send TERM
while kill -0 $timer && send 0; do sleep 0.1; done
kill -0 $timer || for _ in 1 2 3 4 5; do send KILL || break; done
kill -KILL 0`;

/**
 * Stops a job if this process dies before the result is disposed. After a SIGKILL, nothing renews
 * the lock, and the job would run on beside the next holder's.
 */
export function startWatchdog(job: JobScope, graceMs: number, lost: AbortSignal): Disposable {
  const args = [job.pid, job.sessionId, graceMs / 1000].map(String);
  // It must escape a signal to this process's group, or to all that are named "quorate".
  const shell = spawn("/bin/sh", ["-c", SCRIPT, "watchdog", ...args], {
    detached: true,
    env: { PATH: `/usr/bin:/bin:${process.env["PATH"]}`, MARK: job.mark },
    stdio: ["pipe", "ignore", "ignore"],
  });
  shell.on("error", () => undefined);
  shell.stdin?.on("error", () => undefined);
  const cleanup = new DisposableStack();
  cleanup.defer(() => {
    const isRunning = shell.exitCode === null && shell.signalCode === null;
    if (shell.pid !== undefined && isRunning) sendSignal(-shell.pid, "SIGKILL");
  });
  cleanup.use(addAbortListener(lost, () => shell.stdin?.write("\n")));
  return cleanup;
}
