import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";

interface RunningProcess {
  readonly pid: number;
  readonly parentPid: number;
  readonly groupId: number;
  /** Tells it from a later process with the same pid. */
  readonly startTime: string;
}

/**
 * A command and all that it started. On a terminal they share a process group with this program and
 * the rest of its pipeline, so a signal to the group would hit too many.
 */
export class ProcessFamily {
  readonly #pid: number;
  readonly #mark: string | null;
  /** Start times by pid. A process that was seen once still belongs after its parent has ended. */
  readonly #seen: Map<number, string> = new Map();

  /** `mark`: a `NAME=value` that only the family has in its environment. It finds orphans on Linux. */
  constructor(pid: number, mark: string | null) {
    this.#pid = pid;
    this.#mark = mark;
  }

  /** Those that run now. `hasEnded`: the command itself has, so its pid may be another program's. */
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
    // The loop also visits what it adds.
    for (const { pid, startTime } of family) {
      this.#seen.set(pid, startTime);
      for (const child of children.get(pid) ?? []) family.add(child);
    }
    return [...family];
  }

  #isMarked(pid: number): boolean {
    return this.#mark !== null && readOf(pid, "environ").split("\0").includes(this.#mark);
  }
}

/** Empty where the process has ended, or is not ours to look at. */
function readOf(pid: number, file: string): string {
  return orElse(() => readFileSync(`/proc/${pid}/${file}`, "utf8"), "");
}

function listLinux(): RunningProcess[] {
  const pids = orElse(() => readdirSync("/proc"), [])
    .map(Number)
    .filter(Number.isInteger);
  return pids.flatMap((pid) => {
    const text = readOf(pid, "stat");
    // The program's name may hold spaces and parentheses: count from its end.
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

function orElse<T>(read: () => T, nothing: T): T {
  try {
    return read();
  } catch {
    return nothing;
  }
}
