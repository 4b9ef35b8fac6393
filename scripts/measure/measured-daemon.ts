import type { ChildProcess } from "node:child_process";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join, resolve } from "node:path";

const DAEMON = resolve(import.meta.dirname, "../../bin/quorated.js");

/** A `quorated` of this clone, with the resources that Linux reports for it. */
export class MeasuredDaemon {
  readonly name: string;
  readonly address: string;
  readonly #directory: string;
  readonly #flags: readonly string[];
  #child: ChildProcess | null = null;

  constructor(folder: string, member: { name: string; address: string }, flags: readonly string[]) {
    this.name = member.name;
    this.address = member.address;
    this.#directory = join(folder, member.name);
    this.#flags = [
      `--name=${member.name}`,
      `--data-dir=${this.#directory}`,
      "--cluster-id=measure",
      `--log-file=${this.#directory}.log`,
      ...flags,
    ];
  }

  start(...flags: readonly string[]): void {
    this.#child = spawn(DAEMON, [...this.#flags, ...flags], {
      env: { ...process.env, QUORATE_NODEJS: process.execPath },
      stdio: ["ignore", "ignore", "inherit"],
    });
  }

  signal(signal: NodeJS.Signals): void {
    this.#child?.kill(signal);
  }

  async kill(): Promise<void> {
    const child = this.#child;
    if (child?.kill("SIGKILL") === true) await once(child, "exit");
  }

  /** Resident memory now, and its maximum since the process started. */
  memory(): { readonly residentBytes: number; readonly peakBytes: number } {
    const status = readFileSync(`/proc/${this.#child?.pid}/status`, "utf8");
    const bytesOf = (name: string): number =>
      1024 * Number(new RegExp(`^${name}:\\s+(\\d+)`, "mu").exec(status)?.[1]);
    return { residentBytes: bytesOf("VmRSS"), peakBytes: bytesOf("VmHWM") };
  }

  cpuMs(): number {
    const stat = readFileSync(`/proc/${this.#child?.pid}/stat`, "utf8");
    const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    // utime and stime, in hundredths of a second.
    return 10 * (Number(fields[11]) + Number(fields[12]));
  }

  logTail(): string {
    return readFileSync(`${this.#directory}.log`, "utf8").split("\n").slice(-15).join("\n");
  }

  diskBytes(): number {
    return [this.#directory, join(this.#directory, "snapshots")]
      .filter((folder) => existsSync(folder))
      .flatMap((folder) => readdirSync(folder).map((name) => join(folder, name)))
      .reduce((sum, path) => sum + (statSync(path, { throwIfNoEntry: false })?.size ?? 0), 0);
  }
}
