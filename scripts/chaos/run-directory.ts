import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const PREFIX = "quorate-chaos-";
const OWNER_FILE = "owner.json";

/** A new folder for one run, in `parent`. This process owns it for as long as it lives. */
export function makeRunDirectory(parent: string = tmpdir()): string {
  mkdirSync(parent, { recursive: true });
  const directory = mkdtempSync(join(parent, PREFIX));
  const startTime = startTimeOf(process.pid);
  writeFileSync(join(directory, OWNER_FILE), JSON.stringify({ pid: process.pid, startTime }));
  return directory;
}

/** Protects the folder from {@link sweepLeftovers}. */
export function keepRunDirectory(directory: string): void {
  rmSync(join(directory, OWNER_FILE), { force: true });
}

/**
 * Removes the nodes and folders that killed runs have left in `parent`, and returns their
 * descriptions. A run in its own namespaces leaves no nodes.
 */
export function sweepLeftovers(parent: string = tmpdir()): string[] {
  const swept: string[] = [];
  for (const name of readdirSync(parent)) {
    const directory = join(parent, name);
    if (!name.startsWith(PREFIX) || isOwned(directory)) continue;
    for (const pid of processesIn(directory)) {
      process.kill(pid, "SIGKILL");
      swept.push(`process ${pid} of ${directory}`);
    }
    rmSync(directory, { recursive: true, force: true });
    swept.push(directory);
  }
  return swept;
}

/**
 * Whether the folder must stay: its owner process is alive, or it has no owner file because it was
 * kept on purpose.
 */
function isOwned(directory: string): boolean {
  try {
    const owner = JSON.parse(readFileSync(join(directory, OWNER_FILE), "utf8")) as {
      pid: number;
      startTime: string;
    };
    return startTimeOf(owner.pid) === owner.startTime;
  } catch {
    return true;
  }
}

/** Distinguishes processes with the same id. Empty if there is no such process, or no /proc. */
function startTimeOf(pid: number): string {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, "latin1");
    return stat.slice(stat.lastIndexOf(")")).split(" ")[20] ?? "";
  } catch {
    return "";
  }
}

/** The daemons whose `--data-dir` is in the folder. */
export function processesIn(directory: string): number[] {
  let names: string[];
  try {
    names = readdirSync("/proc");
  } catch {
    return [];
  }
  return names
    .filter((name) => /^\d+$/u.test(name))
    .filter((name) => commandLineOf(name).includes(`--data-dir=${directory}/`))
    .map(Number);
}

function commandLineOf(pid: string): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, "latin1");
  } catch {
    return "";
  }
}
