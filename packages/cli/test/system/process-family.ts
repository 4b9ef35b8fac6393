import { readdirSync, readFileSync } from "node:fs";

/** Empty if the process has ended. */
function readProc(pid: number, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, "utf8");
  } catch {
    return "";
  }
}

export function childrenOf(pid: number): number[] {
  return readdirSync("/proc")
    .map(Number)
    .filter((other) => other > 0 && readProc(other, "status").includes(`\nPPid:\t${pid}\n`));
}

function familyOf(pid: number): number[] {
  return [pid, ...childrenOf(pid).flatMap(familyOf)];
}

/**
 * Signals a process and then its descendants, as systemd does. With `name`, it signals only those whose
 * command line contains it, as `pkill -f` does. It needs Linux.
 */
export function signalFamily(root: number, signal: string, name = ""): void {
  for (const pid of familyOf(root).filter((one) => readProc(one, "cmdline").includes(name))) {
    try {
      process.kill(pid, signal);
    } catch {
      // It has ended meanwhile.
    }
  }
}
