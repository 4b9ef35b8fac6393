import { join } from "node:path";

import { DamagedFileError, type JsonFields, readJsonFields } from "./json-file.ts";
import type { ProcessIdentity } from "../../process/process-identity.ts";
import { replaceFile } from "./state-directory.ts";

/** How a `quorate` command ended a node's process. */
export interface LastExit {
  readonly at: string;
  /** `SIGKILL by quorate kill`, `SIGTERM by quorate stop`, … */
  readonly reason: string;
}

/** Stands in {@link LastExit.reason} while a restart has stopped a node, and has yet to start it. */
export const RESTART_COMMAND = "quorate restart";

/** Whether a restart stopped the node, and then failed or was interrupted. */
export function awaitsRestart(run: RunFile | null): boolean {
  return run?.lastExit?.reason.includes(RESTART_COMMAND) === true;
}

/** The contents of `run.json`: the node's most recently started process. */
export interface RunFile extends ProcessIdentity {
  /** The process's unique id, from its handshake. Null until the first handshake. */
  readonly bootId: string | null;
  readonly address: string;
  readonly softwareVersion: string | null;
  readonly startedAt: string;
  /** Null if no command stopped it. If the process is gone anyway, it exited on its own. */
  readonly lastExit: LastExit | null;
}

/**
 * Reads a node's `run.json`, or returns null if the file is missing or damaged. Losing the file is
 * harmless: a running process can be found in other ways, and nothing else depends on the file.
 * @throws CommandError `failed` if the file cannot be read.
 */
export function readRunFile(nodeDirectory: string): RunFile | null {
  try {
    const fields = readJsonFields(join(nodeDirectory, "run.json"));
    return fields === null ? null : runFileFrom(fields);
  } catch (error) {
    if (error instanceof DamagedFileError) return null;
    throw error;
  }
}

function runFileFrom(fields: JsonFields): RunFile {
  const lastExit = fields.objectOrNull("lastExit");
  return {
    pid: fields.integer("pid"),
    startTime: fields.string("startTime"),
    bootId: fields.stringOrNull("bootId"),
    address: fields.string("address"),
    softwareVersion: fields.stringOrNull("softwareVersion"),
    startedAt: fields.string("startedAt"),
    lastExit:
      lastExit === null ? null : { at: lastExit.string("at"), reason: lastExit.string("reason") },
  };
}

export function writeRunFile(nodeDirectory: string, run: RunFile): void {
  replaceFile(join(nodeDirectory, "run.json"), `${JSON.stringify(run, null, 2)}\n`);
}
