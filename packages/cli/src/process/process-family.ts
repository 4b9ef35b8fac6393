import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";

interface RunningProcess {
  readonly pid: number;
  readonly parentPid: number;
  readonly groupId: number;
  /** Distinguishes the process from a later one with the same pid. */
  readonly startTime: string;
}

/**
 * A command and its descendants. On a terminal they share a process group with this program and the
 * rest of its pipeline, so signalling the group would hit unrelated processes.
 */
export class ProcessFamily {
  readonly #pid: number;
  readonly #marker: string | null;
  /** Start times by pid. Once seen, a process stays in the family even after its parent exits. */
  readonly #seen: Map<number, string> = new Map();

  /**
   * `marker` is a `NAME=value` unique to the family's environment, used to find orphans on Linux.
   */
  constructor(pid: number, marker: string | null) {
    this.#pid = pid;
    this.#marker = marker;
  }

  /**
   * The running members. `hasEnded` means that the command has exited, so its pid may be reused.
   */
  running(hasEnded: boolean): RunningProcess[] {
    const all = process.platform === "linux" ? listLinux() : listWithPs();
    const ownGroupId = all.find(({ pid }) => pid === process.pid)?.groupId;
    const family = new Set(
      all.filter(
        ({ pid, groupId, startTime }) =>
          (pid === this.#pid && !hasEnded) ||
          groupId === this.#pid ||
          this.#seen.get(pid) === startTime ||
          (groupId === ownGroupId && this.#isMarked(pid)),
      ),
    );
    const children = Map.groupBy(all, ({ parentPid }) => parentPid);
    // Iterating a Set also visits the entries that the loop adds.
    for (const { pid, startTime } of family) {
      this.#seen.set(pid, startTime);
      for (const child of children.get(pid) ?? []) family.add(child);
    }
    return [...family];
  }

  #isMarked(pid: number): boolean {
    return this.#marker !== null && readOf(pid, "environ").split("\0").includes(this.#marker);
  }
}

/** Returns "" if the process has exited or the file is not readable. */
function readOf(pid: number, file: string): string {
  return orElse(() => readFileSync(`/proc/${pid}/${file}`, "utf8"), "");
}

function listLinux(): RunningProcess[] {
  const pids = orElse(() => readdirSync("/proc"), [])
    .map(Number)
    .filter(Number.isInteger);
  return pids.flatMap((pid) => {
    const text = readOf(pid, "stat");
    // The program's name may contain spaces and parentheses, so count fields from its end.
    const fields = text.slice(text.lastIndexOf(")") + 2).split(" ");
    return ifRunning(pid, fields, fields[19] ?? "");
  });
}

function listWithPs(): RunningProcess[] {
  const args = ["-A", "-o", "pid=,stat=,ppid=,pgid=,lstart="];
  const text = orElse(() => execFileSync("ps", args, { encoding: "utf8" }), "");
  return text.split("\n").flatMap((line) => {
    const [pid, ...fields] = line.trim().split(/\s+/u);
    return ifRunning(Number(pid), fields, fields.slice(3).join(" "));
  });
}

function ifRunning(
  pid: number,
  [state = "", parent, group]: readonly string[],
  startTime: string,
): RunningProcess[] {
  if (startTime === "" || /^[XZ]/u.test(state)) return [];
  return [{ pid, parentPid: Number(parent), groupId: Number(group), startTime }];
}

function orElse<T>(read: () => T, fallback: T): T {
  try {
    return read();
  } catch {
    return fallback;
  }
}
