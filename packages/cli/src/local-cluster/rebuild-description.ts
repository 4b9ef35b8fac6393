import { closeSync, fstatSync, openSync, readSync } from "node:fs";
import { join } from "node:path";

import { parseAddress } from "@quorate/wire/net";

import { onFileIfThere } from "./file-failure.ts";
import { DamagedFileError, JsonFields } from "./json-file.ts";
import { namesIn } from "./node-folder.ts";
import { nodeLogPath } from "./node-log.ts";
import { readRunFile } from "./run-file.ts";
import type { LocalNode, StoredCluster } from "./stored-cluster.ts";
import { readStoredCluster } from "./stored-cluster.ts";

const LOG_PART_BYTES = 4 * 1024 * 1024;
const STARTING = '"msg":"starting"}';

/** What a node wrote to its log when it was started. */
interface LoggedStart {
  readonly time: string;
  readonly clusterId: string;
  readonly dataDirectory: string;
  readonly members: readonly Omit<LocalNode, "joining">[];
}

/** The newest and the oldest part of a log; empty where there is none. */
function endsOfLog(path: string): string {
  const ends = onFileIfThere(path, "read", () => {
    const file = openSync(path, "r");
    try {
      const { size } = fstatSync(file);
      const buffer = Buffer.alloc(Math.min(size, LOG_PART_BYTES));
      return [0, size - buffer.length]
        .map((start) => buffer.toString("utf8", 0, readSync(file, buffer, 0, buffer.length, start)))
        .join("\n");
    } finally {
      closeSync(file);
    }
  });
  return ends ?? "";
}

function memberFrom(path: string, fields: JsonFields): Omit<LocalNode, "joining"> {
  const address = parseAddress(fields.string("address"));
  if (address === null) throw new DamagedFileError("failed", `${path} names no address`);
  return { id: fields.identifier("id"), host: address.host, port: address.port };
}

function startIn(path: string, line: string): LoggedStart | null {
  try {
    const record = new JsonFields(path, JSON.parse(line));
    const config = record.objectOrNull("config");
    if (config === null) return null;
    return {
      time: record.string("time"),
      clusterId: config.identifier("clusterId"),
      dataDirectory: config.path("dataDirectory"),
      members: config.objects("initialCluster").map((fields) => memberFrom(path, fields)),
    };
  } catch (error) {
    // A line that was cut short, or that another version wrote otherwise.
    if (error instanceof SyntaxError || error instanceof DamagedFileError) return null;
    throw error;
  }
}

function startsIn(path: string): LoggedStart[] {
  const lines = endsOfLog(path)
    .split("\n")
    .filter((line) => line.endsWith(STARTING));
  return lines.map((line) => startIn(path, line)).filter((start) => start !== null);
}

/** Whether the last thing in the node's log is its removal from the cluster. */
function wasRemoved(nodeDirectory: string): boolean {
  return readRunFile(nodeDirectory)?.lastExit?.reason.endsWith("quorate remove-node") === true;
}

/**
 * What the nodes in a cluster's folder tell of it, for one whose `cluster.json` is lost: each start
 * of a node wrote the whole cluster to its log. Null: there are no nodes, or they do not tell.
 */
function rebuildDescription(folder: string, name: string): StoredCluster | null {
  const nodes = join(folder, "nodes");
  const ids = namesIn(nodes);
  const starts = ids
    .flatMap((id) => startsIn(nodeLogPath(join(nodes, id))))
    .toSorted((left, right) => left.time.localeCompare(right.time));
  const newest = starts.at(-1);
  if (newest === undefined) return null;
  const removedIds = ids.filter((id) => wasRemoved(join(nodes, id)));
  const members = newest.members.filter(({ id }) => !removedIds.includes(id));
  return {
    name,
    clusterId: newest.clusterId,
    createdAt: starts[0]?.time ?? newest.time,
    directory: newest.dataDirectory.replace(/\/nodes\/[^/]+\/data$/u, ""),
    nodes: members.map((member) => ({ ...member, joining: false })),
    removedIds,
    // If one node has data, the cluster has run, and no node may begin with an empty log.
    bootstrapped: ids.some((id) => namesIn(join(nodes, id, "data")).length > 0),
    home: null,
  };
}

/**
 * What is stored in a cluster's folder; where that is lost to a power cut or a wrong hand, what the
 * nodes beside it tell. Null where there is no cluster.
 *
 * @throws CommandError `failed` where it can neither be read nor be found out.
 */
export function readDescription(folder: string, name: string): StoredCluster | null {
  try {
    return readStoredCluster(folder, name) ?? rebuildDescription(folder, name);
  } catch (error) {
    if (!(error instanceof DamagedFileError)) throw error;
    const rebuilt = rebuildDescription(folder, name);
    if (rebuilt === null) throw lostError(folder, name, error);
    return rebuilt;
  }
}

/** The data stays where it is, and only has to be found again. */
function lostError(folder: string, name: string, damage: DamagedFileError): DamagedFileError {
  const hasNodes = namesIn(join(folder, "nodes")).length > 0;
  const description = join(folder, "cluster.json");
  return new DamagedFileError("failed", damage.message, {
    why: [
      ...damage.why,
      hasNodes ? "the logs of the nodes beside it do not tell more" : "no nodes are beside it",
    ],
    try: hasNodes
      ? [`put ${description} back from a backup`]
      : [
          `quorate up --name ${name} --dir <folder>   (if its nodes are elsewhere)`,
          `quorate down --purge --name ${name}   (there is no data here)`,
        ],
    cause: damage,
  });
}
