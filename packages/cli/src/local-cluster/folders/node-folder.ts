import { closeSync, openSync, readdirSync, readSync } from "node:fs";
import { basename, join } from "node:path";

import type { ClusterId, NodeId } from "@quorate/wire";

import { withFileErrorsOrNull } from "../../shell/file-failure.ts";
import { nodeLogPath } from "./node-log.ts";

/** The folder that holds a node's log, `run.json` and data. */
export function nodeFolder(directory: string, id: NodeId): string {
  return join(directory, "nodes", id);
}

/** Lists a folder; empty if it does not exist. @throws CommandError `failed`. */
export function listFolder(folder: string): string[] {
  return withFileErrorsOrNull(folder, "read", () => readdirSync(folder)) ?? [];
}

/**
 * How many bytes at the start of a node's database are searched for the cluster id. The id is
 * stored in one of the first pages.
 */
const DATABASE_HEAD_BYTES = 1024 * 1024;
const LOG_HEAD_BYTES = 64 * 1024;
const SQLITE_MAGIC = "SQLite format 3\0";

/** Reads raw bytes from a file. Returns null if it does not exist. */
function readPart(path: string, fromByte: number, byteCount: number): Buffer | null {
  return withFileErrorsOrNull(path, "read", () => {
    const file = openSync(path, "r");
    try {
      const buffer = Buffer.alloc(byteCount);
      return buffer.subarray(0, readSync(file, buffer, 0, byteCount, fromByte));
    } finally {
      closeSync(file);
    }
  });
}

/**
 * Which cluster a node's folder belongs to, according to its files.
 * - `ours`: its database or log contains this cluster's unique id.
 * - `foreign`: it has a SQLite database that does not.
 * - `unknown`: the files are missing or damaged.
 */
export type Ownership = "ours" | "foreign" | "unknown";

/** @throws CommandError `failed` if the files cannot be read. */
export function detectOwnership(folder: string, clusterId: ClusterId): Ownership {
  const nodeId = basename(folder);
  const database = readPart(join(folder, "data", "raft.db"), 0, DATABASE_HEAD_BYTES);
  // One row holds the cluster id followed by the node id. SQLite stores a row's strings verbatim
  // and back to back, so a search of the raw bytes finds them.
  if (database?.includes(clusterId + nodeId) === true) return "ours";
  if (database?.toString("latin1", 0, SQLITE_MAGIC.length) === SQLITE_MAGIC) return "foreign";
  // A node writes its whole configuration to its log at every start.
  const log = readPart(nodeLogPath(folder), 0, LOG_HEAD_BYTES);
  return log?.includes(`"clusterId":"${clusterId}"`) === true ? "ours" : "unknown";
}
