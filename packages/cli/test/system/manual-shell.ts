import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { TestContext } from "node:test";

import { onProcessExit } from "@quorate/testkit/process-exit";
import type { LocalQuorate } from "./local-quorate.ts";
import { onLoopback, REPOSITORY } from "./manual.ts";
import type { Ended } from "./run-here.ts";

const COMMAND_TIMEOUT_MS = process.env["QUORATE_LONG_TESTS"] === "1" ? 900_000 : 120_000;

/** A command that runs until it is told to stop. */
export interface Running {
  /** Whether it has written to standard output, or has ended. */
  readonly hasPrinted: () => boolean;
  readonly printed: Promise<void>;
  readonly stop: (signal: NodeJS.Signals) => Promise<Ended>;
}

/**
 * The terminal of a reader who types the manual's commands: `sh` with the built programs in its PATH,
 * on the state folder and the ports of one test. Variables and the directory carry over between lines.
 */
export class ManualShell {
  readonly folder: string;
  readonly #quorate: LocalQuorate;
  /** Process groups of the commands that have not ended. */
  readonly #groups = new Set<number>();

  constructor(context: TestContext, quorate: LocalQuorate) {
    this.#quorate = quorate;
    this.folder = join(quorate.stateHome, "shell");
    mkdirSync(join(this.folder, "bin"), { recursive: true });
    writeFileSync(join(this.folder, "state"), "");
    for (const name of ["quorate", "quorated"]) {
      this.addProgram(name, `exec "${process.execPath}" "${REPOSITORY}/bin/${name}.js" "$@"`);
    }
    const end = (): void => this.#groups.forEach((group) => signalGroup(group, "SIGKILL"));
    const callOff = onProcessExit(end);
    context.after(() => {
      callOff();
      end();
    });
  }

  addProgram(name: string, script: string): void {
    writeFileSync(join(this.folder, "bin", name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  }

  run(command: string): Promise<Ended> {
    const save = `{ export -p; echo "cd '$PWD'"; } > "${this.folder}/state"`;
    return this.#spawn(`set -a; ${command}\nset -- $?; ${save}; exit $1`).ended;
  }

  start(command: string): Running {
    const { group, ended, stdout } = this.#spawn(`exec ${command}`);
    let hasPrinted = false;
    const printed = Promise.race([once(stdout, "readable"), ended]).then(() => {
      hasPrinted = true;
    });
    const stop = (signal: NodeJS.Signals): Promise<Ended> => {
      if (this.#groups.has(group)) signalGroup(group, signal);
      return ended;
    };
    return { hasPrinted: () => hasPrinted, printed, stop };
  }

  #spawn(script: string): { group: number; ended: Promise<Ended>; stdout: NodeJS.ReadableStream } {
    const { basePort, stateHome } = this.#quorate;
    // A cluster that exists keeps its ports, and may have lost the node that had the first.
    const isNew = !existsSync(join(stateHome, "quorate", "demo"));
    const local = onLoopback(script, basePort)
      .replaceAll("npx quorate", "quorate")
      .replace(/\bquorate up\b/u, isNew ? `quorate up --base-port ${basePort}` : "quorate up")
      .replaceAll("~/.local/state", stateHome);
    const { PATH = "", TMPDIR = "/tmp", NODE_COMPILE_CACHE } = process.env;
    const child = spawn("sh", ["-c", `. "${this.folder}/state"; ${local}`], {
      cwd: this.folder,
      env: {
        PATH: `${this.folder}/bin:${PATH}`,
        TMPDIR,
        NODE_COMPILE_CACHE,
        AWS_EC2_METADATA_DISABLED: "true",
        HOME: stateHome,
        QUORATE_TIMEOUT: "60s",
        XDG_STATE_HOME: stateHome,
      },
      stdio: ["ignore", "pipe", "pipe"],
      detached: true,
    });
    const { pid: group, stdout, stderr } = child;
    if (group === undefined) throw new Error("sh did not start");
    this.#groups.add(group);
    // oxlint-disable-next-line no-restricted-globals -- The command's deadline.
    const deadline = setTimeout(() => signalGroup(group, "SIGKILL"), COMMAND_TIMEOUT_MS).unref();
    const ended = Promise.all([once(child, "close"), text(stdout), text(stderr)]).then(
      ([[code], out, errors]) => {
        clearTimeout(deadline);
        this.#groups.delete(group);
        return { code: code as number | null, stdout: out, stderr: errors };
      },
    );
    return { group, ended, stdout };
  }
}

function signalGroup(group: number, signal: NodeJS.Signals): void {
  try {
    process.kill(-group, signal);
  } catch (error) {
    // macOS reports EPERM for a group that has only zombies left.
    const { code } = error as NodeJS.ErrnoException;
    if (code !== "ESRCH" && code !== "EPERM") throw error;
  }
}
