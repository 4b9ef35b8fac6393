import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { text } from "node:stream/consumers";
import { SKIPPED } from "../terminal/read-options.ts";

export const ROOT: string = resolve(import.meta.dirname, "../..");

const TIMEOUT_MS = 600_000;

interface ShellResult {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** An operator's shell in an empty folder, with the built programs. Exported variables carry over. */
export class Terminal {
  readonly folder: string;
  readonly #state: string;
  readonly environment: Readonly<Record<string, string>>;

  /** `variables` may have a PATH, which comes before this process's. */
  constructor(home: string, { PATH, ...variables }: Readonly<Record<string, string>> = {}) {
    this.folder = join(home, "work");
    this.#state = join(home, "variables");
    const programs = join(home, "bin");
    for (const folder of [this.folder, programs]) mkdirSync(folder, { recursive: true });
    for (const name of ["quorate", "quorated"]) {
      symlinkSync(join(ROOT, "bin", `${name}.js`), join(programs, name));
    }
    writeFileSync(this.#state, "");
    // Nothing else is inherited: a variable could name a cluster of the developer's.
    const path = [programs, PATH, process.env["PATH"]].filter(Boolean).join(":");
    this.environment = { ...variables, PATH: path, HOME: home, QUORATE_NODEJS: process.execPath };
  }

  /** Runs lines of bash up to the first that fails. */
  async try(lines: string): Promise<ShellResult> {
    const script = `. "${this.#state}"; set -e -o pipefail\n${lines}\nexport -p >"${this.#state}"`;
    const child = spawn("bash", ["-c", script], {
      cwd: this.folder,
      env: this.environment,
      stdio: ["ignore", "pipe", "pipe"],
      timeout: TIMEOUT_MS,
    });
    const [stdout, stderr] = await Promise.all([
      text(child.stdout),
      text(child.stderr),
      once(child, "close"),
    ]);
    return { code: child.exitCode, stdout, stderr };
  }

  /** Like {@link try}, for lines that must succeed. Returns their standard output. */
  async type(lines: string): Promise<string> {
    const { code, stdout, stderr } = await this.try(lines);
    if (code === 0) return stdout;
    throw new Error(`these lines ended with ${code ?? "a signal"}:\n${lines}\n${stdout}${stderr}`);
  }

  async hasProgram(program: string): Promise<boolean> {
    return (await this.try(`command -v ${program}`)).code === 0;
  }
}

const reported = new Set<string>();
process.on("exit", (code) => {
  if (code === 0 && reported.has("skipped") && !reported.has("ok")) process.exitCode = SKIPPED;
});

/** Prints the outcome of a check. A proof that skips all its checks exits with {@link SKIPPED}. */
export function report(outcome: "ok" | "skipped", what: string): void {
  reported.add(outcome);
  process.stdout.write(`  ${outcome.padEnd(8)}${what}\n`);
}
