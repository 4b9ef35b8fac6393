import { Readable } from "node:stream";
import type { TestContext } from "node:test";

import { temporaryFolder } from "@quorate/testkit/temporary-folder";

import { addCommandsFor } from "../../src/commands/index.ts";
import { runCommandLine } from "../../src/commands/run-command-line.ts";
import type { ProcessContext } from "../../src/input/context.ts";
import type { Environment } from "../../src/shell/environment.ts";

/** How a command ended. */
export interface Ended {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** The command line of a release, with all its commands. */
export type Program = (args: readonly string[], surroundings: ProcessContext) => Promise<number>;

/** The current CLI. */
export const TODAY: Program = (args, surroundings) =>
  runCommandLine(args, surroundings, addCommandsFor);

class Collector {
  readonly #chunks: Buffer[] = [];

  write(chunk: string | Uint8Array): boolean {
    this.#chunks.push(Buffer.from(chunk));
    return true;
  }

  toString(): string {
    return Buffer.concat(this.#chunks).toString("utf8");
  }
}

/**
 * Runs a command in this process. A separate process costs half a second of CPU, and adds nothing
 * if only the output matters. Nodes are always separate processes.
 */
export async function runHere(
  program: Program,
  args: readonly string[],
  around: Pick<ProcessContext, "environment" | "commandPrefix" | "scriptPath">,
  input: string | Uint8Array = "",
): Promise<Ended> {
  const [stdout, stderr] = [new Collector(), new Collector()];
  const interrupts = {
    enableGracefulStop: () => new AbortController().signal,
    removeHandlers: () => undefined,
  };
  const stdin = Readable.from([Buffer.from(input)]);
  const code = await program(args, { ...around, stdin, stdout, stderr, interrupts });
  return { code, stdout: String(stdout), stderr: String(stderr) };
}

/** Runs today's command in this process, with an empty state folder and no terminal. */
export function runIsolated(
  t: TestContext,
  args: readonly string[],
  variables: Environment = {},
  input = "",
): Promise<Ended> {
  const environment = { XDG_STATE_HOME: temporaryFolder(t), ...variables };
  return runHere(TODAY, args, { environment, commandPrefix: "quorate", scriptPath: "" }, input);
}
