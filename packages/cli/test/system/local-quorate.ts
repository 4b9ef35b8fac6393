import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { TestContext } from "node:test";
import { fileURLToPath } from "node:url";

import { until } from "@quorate/testkit/eventually";
import { claimPorts } from "@quorate/testkit/free-ports";
import { killOnExit, onProcessExit } from "@quorate/testkit/process-exit";
import { findFreeBasePort } from "../../src/local-cluster/processes/ports.ts";
import { signalProcess, stateOfProcess } from "../../src/process/process-identity.ts";
import type { RunFile } from "../../src/local-cluster/folders/run-file.ts";
import { readRunFile } from "../../src/local-cluster/folders/run-file.ts";
import { detectCommandPrefix } from "../../src/shell/command-prefix.ts";
import type { Ended } from "./run-here.ts";
import { runHere, TODAY } from "./run-here.ts";

/** The command as people get it, built from the present sources. */
export const PROGRAM: string = fileURLToPath(
  new URL("../../../../bin/quorate.js", import.meta.url),
);
/** In their long form, tests move a million keys. */
const COMMAND_TIMEOUT_MS = process.env["QUORATE_LONG_TESTS"] === "1" ? 900_000 : 60_000;

/**
 * Commands that need their own process: those that use the terminal or the standard streams, and
 * those that start nodes, because only the built command starts the built daemon.
 */
const NEEDS_OWN_PROCESS: ReadonlySet<string> = new Set(
  ["dash", "check-history"].concat("up", "start", "add-node", "verify"),
);

/** The errors of a leadership transfer that outlasted its election timeout, as after a slow sync. */
export const LATE_TRANSFER = /has not taken over within|the leader was elected again/u;

/** One node in the output of `status -o json`. */
interface StatusMember {
  readonly id: string;
  readonly address: string;
  readonly health: string;
  readonly role: string | null;
  readonly term: string | null;
  readonly commitIndex: string | null;
  readonly status: { readonly pid: number } | null;
}

export interface ClusterStatus {
  readonly health: string;
  readonly leader: string | null;
  readonly term: string | null;
  readonly up: number;
  readonly members: readonly StatusMember[];
}

/** Does not overlap the ports of other tests: see `free-ports.ts`. */
const FIRST_PORT = 21_000;
const END_PORT = 32_000;
const PORTS_EACH = 500;

/**
 * The built `quorate` with a state folder and ports of its own. Whatever it started is gone when
 * the test ends, however that ends: by pid and start time, as noted in the run files.
 */
export class LocalQuorate {
  readonly stateHome: string;
  readonly basePort: number;

  private constructor(stateHome: string, basePort: number) {
    this.stateHome = stateHome;
    this.basePort = basePort;
  }

  static async prepare(context: TestContext, nodeCount = 3): Promise<LocalQuorate> {
    const stateHome = mkdtempSync(join(tmpdir(), "quorate-system-"));
    const claim = await claimPorts(FIRST_PORT, END_PORT, PORTS_EACH);
    // The other ports that hints suggest lie in the same range.
    const basePort = await findFreeBasePort("127.0.0.1", nodeCount, claim.firstPort);
    assert.ok(basePort !== null && basePort < claim.firstPort + PORTS_EACH - nodeCount);
    const quorate = new LocalQuorate(stateHome, basePort);
    const callOff = onProcessExit(() => quorate.#end());
    context.after(() => {
      callOff();
      quorate.#end();
      claim.release();
    });
    return quorate;
  }

  /** Starts the command; the caller waits for its end. */
  spawn(args: readonly string[], environment: Readonly<Record<string, string>> = {}): ChildProcess {
    const env = { ...this.environment(), ...environment };
    return killOnExit(
      spawn(process.execPath, [PROGRAM, ...args], { env, timeout: COMMAND_TIMEOUT_MS }),
    );
  }

  /** Runs the command to completion, in this process unless it needs its own. */
  run(args: readonly string[], input: string | Uint8Array = ""): Promise<Ended> {
    if (args.some((word) => NEEDS_OWN_PROCESS.has(word))) return this.runApart(args, input);
    const environment = this.environment();
    const invocation = { environment, workingDirectory: process.cwd(), script: PROGRAM };
    const around = {
      environment,
      commandPrefix: detectCommandPrefix(invocation),
      scriptPath: PROGRAM,
    };
    return runHere(TODAY, args, around, input);
  }

  /** Runs the command to its end in a process of its own, as people do. */
  async runApart(args: readonly string[], input: string | Uint8Array = ""): Promise<Ended> {
    const child = this.spawn(args);
    const { stdin, stdout, stderr } = child;
    assert.ok(stdin !== null && stdout !== null && stderr !== null);
    stdin.end(input);
    const [ended, out, errors] = await Promise.all([
      once(child, "close"),
      text(stdout),
      text(stderr),
    ]);
    return { code: ended[0] as number | null, stdout: out, stderr: errors };
  }

  environment(): Readonly<Record<string, string | undefined>> {
    return { ...process.env, XDG_STATE_HOME: this.stateHome };
  }

  /** Runs a command that must succeed; returns what it printed. */
  async succeed(...args: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await this.run(args);
    assert.equal(code, 0, `quorate ${args.join(" ")} exited ${code}\n${stdout}${stderr}`);
    return stdout;
  }

  /** Runs a command that must exit with this code. */
  async fail(expectedCode: number, ...args: readonly string[]): Promise<Ended> {
    const ended = await this.run(args);
    const told = `quorate ${args.join(" ")}\n${ended.stdout}${ended.stderr}`;
    assert.equal(ended.code, expectedCode, told);
    return ended;
  }

  up(...more: readonly string[]): Promise<string> {
    return this.succeed("up", "--base-port", String(this.basePort), ...more);
  }

  async status(...flags: readonly string[]): Promise<ClusterStatus> {
    return JSON.parse(await this.succeed("status", "-o", "json", ...flags)) as ClusterStatus;
  }

  /** Moves the leadership to `id`, and retries a late transfer. */
  async makeLeader(id: string, ...flags: readonly string[]): Promise<void> {
    await until(`${id} to lead`, async () => {
      const { code, stderr } = await this.run(["move-leader", id, ...flags]);
      if (code !== 0) assert.match(stderr, LATE_TRANSFER);
      return (await this.status(...flags)).leader === id;
    });
  }

  nodeDirectory(id: string, cluster = "demo"): string {
    return join(this.stateHome, "quorate", cluster, "nodes", id);
  }

  runFile(id: string): RunFile {
    const run = readRunFile(this.nodeDirectory(id));
    assert.ok(run !== null);
    return run;
  }

  /** The processes in this state folder's run files that are still alive, by pid and start time. */
  livingProcesses(): RunFile[] {
    const root = join(this.stateHome, "quorate");
    if (!existsSync(root)) return [];
    return readdirSync(root, { recursive: true, encoding: "utf8" })
      .filter((path) => path.endsWith("run.json"))
      .map((path) => JSON.parse(readFileSync(join(root, path), "utf8")) as RunFile)
      .filter((run) => ["running", "paused"].includes(stateOfProcess(run)));
  }

  /** Ends a process whose run file the test has changed. */
  signalNoted(run: RunFile): void {
    signalProcess(run, "SIGKILL");
  }

  #end(): void {
    for (const run of this.livingProcesses()) signalProcess(run, "SIGKILL");
    rmSync(this.stateHome, { recursive: true, force: true, maxRetries: 5 });
  }
}
