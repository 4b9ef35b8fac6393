import { type ChildProcess, spawn } from "node:child_process";
import { randomInt, randomUUID } from "node:crypto";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { createServer, type Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { NodeId, Term } from "@quorate/wire";

import { CommandError } from "../shell/errors.ts";
import { onFile } from "../local-cluster/file-failure.ts";
import { daemonProgram } from "../local-cluster/node-process.ts";
import { firstTakenPort } from "../local-cluster/ports.ts";
import { runLabProgram } from "./lab-program.ts";

/** The nodes that a story begins with: n1, n2, … */
export interface Cast {
  readonly voters: number;
  /** Further nodes that run, and wait to be added. */
  readonly spares?: number;
  /** The term of each entry of each log. Entry 1 is committed. */
  readonly prepared?: { readonly currentTerm: Term; readonly logs: readonly (readonly Term[])[] };
  /** Takes ten minutes to notice that it is alone, so that one can look at it meanwhile. */
  readonly patient?: NodeId;
  readonly flags?: readonly string[];
}

const HOST = "127.0.0.1";
/** Below the ports that systems give to outgoing connections. */
const PORTS = { first: 20_000, blocks: 100, inBlock: 10 } as const;
const CLAIM_TRIES = 50;
/** Longer than usual: a busy machine must not cause an election that the story does not tell of. */
const ELECTION_TIMEOUT_MS = 750;
const PATIENT_TIMEOUT_MS = 600_000;

/** Ends a daemon when the lab is gone, also by `kill -9`. */
const LIFELINE = `data:text/javascript,
  const end = () => process.kill(process.pid, "SIGKILL");
  if (process.getBuiltinModule("worker_threads").isMainThread) {
    if (!process.connected) end();
    process.on("disconnect", end).channel.unref();
  }`;

/** The processes of one story, with ports and a folder of their own. No local cluster is touched. */
export class Daemons {
  readonly #folder = onFile(tmpdir(), "written", () => mkdtempSync(join(tmpdir(), "quorate-lab-")));
  readonly #claim: Server;
  readonly #basePort: number;
  readonly #running = new Map<NodeId, ChildProcess>();
  #cast: Cast = { voters: 0 };
  #clusterId = "";
  /** What daemons wrote on stderr last: why one did not start. */
  lastError = "";

  /** Holds the first port of a block, so that no other lab takes those of a node that is down. */
  static async reserve(): Promise<Daemons> {
    for (let tries = 0; tries < CLAIM_TRIES; tries += 1) {
      const port = PORTS.first + PORTS.inBlock * randomInt(PORTS.blocks);
      const claim = createServer().listen(port, HOST).unref();
      const isMine = await once(claim, "listening").then(
        () => true,
        () => false,
      );
      const others = Array.from({ length: PORTS.inBlock - 1 }, (_, at) => port + 1 + at);
      if (isMine && (await firstTakenPort(HOST, others)) === null) return new Daemons(claim, port);
      claim.close();
    }
    throw new CommandError(
      "localConflict",
      `the lab finds no free ports on ${HOST} from ${PORTS.first} on`,
    );
  }

  private constructor(claim: Server, basePort: number) {
    this.#claim = claim;
    this.#basePort = basePort;
  }

  get ids(): NodeId[] {
    const { voters, spares = 0 } = this.#cast;
    return Array.from({ length: voters + spares }, (_, at) => `n${at + 1}`);
  }

  get up(): NodeId[] {
    return this.ids.filter((id) => this.#running.has(id));
  }

  addressOf(id: NodeId): string {
    return `${HOST}:${this.#basePort + Number(id.slice(1))}`;
  }

  /** Ends all that run, and readies a new cluster. */
  async recast(cast: Cast): Promise<void> {
    await Promise.all(this.up.map((id) => this.kill(id)));
    this.#cast = cast;
    this.#clusterId = `lab-${randomUUID()}`;
    if (cast.prepared === undefined) return;
    const { currentTerm, logs } = cast.prepared;
    const nodes = this.ids.map((id, at) => ({
      id,
      address: this.addressOf(id),
      directory: this.#directoryOf(id),
      log: logs[at],
    }));
    await runLabProgram(
      "prepare",
      JSON.stringify({ clusterId: this.#clusterId, currentTerm, commitIndex: 1, nodes }),
    );
  }

  start(id: NodeId): void {
    const { voters, patient, flags = [] } = this.#cast;
    const founders = this.ids.slice(0, voters);
    const known = [...new Set([...founders, id])].map((one) => `${one}=${this.addressOf(one)}`);
    const args = [
      ["--import", LIFELINE, ...daemonProgram()],
      ["--name", id, "--data-dir", this.#directoryOf(id)],
      ["--cluster-id", this.#clusterId, "--initial-cluster", known.join(","), "--allow-faults"],
      ["--election-timeout-ms", String(id === patient ? PATIENT_TIMEOUT_MS : ELECTION_TIMEOUT_MS)],
      ["--tick-ms", "25", "--log-level", "silent", ...flags],
      existsSync(this.#directoryOf(id)) ? [] : [founders.includes(id) ? "--bootstrap" : "--join"],
    ].flat();
    // Detached: Ctrl-C is for the lab, which ends them.
    const child = spawn(process.execPath, args, {
      detached: true,
      stdio: ["ignore", "ignore", "pipe", "ipc"],
    });
    const note = (text: Buffer | Error): void => {
      this.lastError = `${id}: ${text.toString().trim()}`;
    };
    child.stderr?.on("data", note);
    child.on("error", note).once("exit", () => this.#running.delete(id));
    if (child.pid !== undefined) this.#running.set(id, child);
  }

  /** SIGKILL. Resolves when the process is gone. */
  async kill(id: NodeId): Promise<void> {
    const child = this.#running.get(id);
    if (child === undefined) return;
    child.kill("SIGKILL");
    await once(child, "exit");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.up.map((id) => this.kill(id)));
    this.#claim.close();
    rmSync(this.#folder, { recursive: true, force: true });
  }

  #directoryOf(id: NodeId): string {
    return join(this.#folder, this.#clusterId, id);
  }
}
