import { closeSync, fstatSync, openSync, readSync } from "node:fs";
import { join } from "node:path";

import { parseAddress } from "@quorate/wire/net";

import { withFileErrorsOrNull } from "../../shell/file-failure.ts";
import { DamagedFileError, JsonFields } from "./json-file.ts";
import { listFolder } from "./node-folder.ts";
import { nodeLogPath } from "./node-log.ts";
import { readRunFile } from "./run-file.ts";
import type { LocalNode, PortOffsets, StoredCluster } from "./stored-cluster.ts";
import { readStoredCluster } from "./stored-cluster.ts";

const HEAD_AND_TAIL_BYTES = 4 * 1024 * 1024;
const START_RECORD_SUFFIX = '"msg":"starting"}';

/** What a node wrote to its log when it was started. */
interface LoggedStart {
  readonly time: string;
  readonly clusterId: string;
  readonly dataDirectory: string;
  readonly isSecure: boolean;
  readonly isSlow: boolean;
  readonly app: string | null;
  readonly portOffsets: PortOffsets;
  readonly maxTxnOps: string | undefined;
  readonly members: readonly Omit<LocalNode, "joining">[];
}

/** The start and the end of a log, or an empty string if it does not exist. */
function readHeadAndTail(path: string): string {
  const headAndTail = withFileErrorsOrNull(path, "read", () => {
    const file = openSync(path, "r");
    try {
      const { size } = fstatSync(file);
      const buffer = Buffer.alloc(Math.min(size, HEAD_AND_TAIL_BYTES));
      return [0, size - buffer.length]
        .map((start) => buffer.toString("utf8", 0, readSync(file, buffer, 0, buffer.length, start)))
        .join("\n");
    } finally {
      closeSync(file);
    }
  });
  return headAndTail ?? "";
}

function parseMember(path: string, fields: JsonFields): Omit<LocalNode, "joining"> {
  const address = parseAddress(fields.string("address"));
  if (address === null) throw new DamagedFileError("failed", `${path} contains an invalid address`);
  return { id: fields.identifier("id"), host: address.host, port: address.port };
}

/**
 * Computes how far a node's HTTP and etcd ports are from its main port, using its logged
 * configuration. For a local node, the HTTP and etcd settings are bare port numbers, without a
 * host.
 */
function parsePortOffsets(config: JsonFields): PortOffsets {
  const offsetOf = (name: string): number =>
    config.has(name)
      ? Number(config.string(name)) - Number(parseAddress(config.string("listenAddress"))?.port)
      : Number.NaN;
  const [httpPortOffset, etcdPortOffset] = [offsetOf("httpListen"), offsetOf("etcdListen")];
  return {
    ...(Number.isInteger(httpPortOffset) ? { httpPortOffset } : {}),
    ...(Number.isInteger(etcdPortOffset) ? { etcdPortOffset } : {}),
  };
}

function parseStartRecord(path: string, line: string): LoggedStart | null {
  try {
    const record = new JsonFields(path, JSON.parse(line));
    const config = record.objectOrNull("config");
    if (config === null) return null;
    return {
      time: record.string("time"),
      clusterId: config.identifier("clusterId"),
      dataDirectory: config.path("dataDirectory"),
      isSecure: line.includes('"isSecure":true'),
      isSlow: line.includes('"slow":true'),
      app: config.has("app") ? config.path("app") : null,
      portOffsets: parsePortOffsets(config),
      maxTxnOps: /"maxTxnOps":(\d+)/u.exec(line)?.[1],
      members: config.objects("initialCluster").map((fields) => parseMember(path, fields)),
    };
  } catch (error) {
    // A truncated line, or one in another version's format.
    if (error instanceof SyntaxError || error instanceof DamagedFileError) return null;
    throw error;
  }
}

function readStartRecords(path: string): LoggedStart[] {
  const lines = readHeadAndTail(path)
    .split("\n")
    .filter((line) => line.endsWith(START_RECORD_SUFFIX));
  return lines.map((line) => parseStartRecord(path, line)).filter((start) => start !== null);
}

/** Whether the node's last recorded exit was its removal from the cluster. */
function wasRemoved(nodeDirectory: string): boolean {
  return readRunFile(nodeDirectory)?.lastExit?.reason.endsWith("quorate remove-node") === true;
}

/**
 * Rebuilds a local cluster's lost `cluster.json` from the nodes' log files. Whenever a node starts,
 * it logs its configuration, which lists all members. Returns null if no log file has such a
 * record.
 */
function rebuildClusterFile(folder: string, name: string): StoredCluster | null {
  const nodesFolder = join(folder, "nodes");
  const ids = listFolder(nodesFolder);
  const startRecords = ids
    .flatMap((id) => readStartRecords(nodeLogPath(join(nodesFolder, id))))
    .toSorted((left, right) => left.time.localeCompare(right.time));
  const newest = startRecords.at(-1);
  if (newest === undefined) return null;
  const removedIds = ids.filter((id) => wasRemoved(join(nodesFolder, id)));
  const members = newest.members.filter(({ id }) => !removedIds.includes(id));
  return {
    name,
    clusterId: newest.clusterId,
    createdAt: startRecords[0]?.time ?? newest.time,
    directory: newest.dataDirectory.replace(/\/nodes\/[^/]+\/data$/u, ""),
    nodes: members.map((member) => ({ ...member, joining: false })),
    removedIds,
    // If any node has data, the cluster has already run. It must not be bootstrapped again, because
    // a node that lost its data would then start with an empty Raft log.
    bootstrapped: ids.some((id) => listFolder(join(nodesFolder, id, "data")).length > 0),
    ...(newest.isSecure ? { secure: true } : {}),
    ...(newest.isSlow ? { slow: true } : {}),
    ...(newest.app === null ? {} : { app: newest.app }),
    ...newest.portOffsets,
    ...(newest.maxTxnOps === undefined ? {} : { maxTxnOps: Number(newest.maxTxnOps) }),
    home: null,
  };
}

/**
 * Reads `cluster.json`, or rebuilds it from the nodes' logs if it is missing or damaged. Returns
 * null if there is no cluster.
 *
 * @throws CommandError `failed` if it can be neither read nor rebuilt.
 */
export function readOrRebuildClusterFile(folder: string, name: string): StoredCluster | null {
  try {
    return readStoredCluster(folder, name) ?? rebuildClusterFile(folder, name);
  } catch (error) {
    if (!(error instanceof DamagedFileError)) throw error;
    const rebuilt = rebuildClusterFile(folder, name);
    if (rebuilt === null) throw cannotRebuildError(folder, name, error);
    return rebuilt;
  }
}

/** The error for a damaged `cluster.json` that cannot be rebuilt. The nodes' data is untouched. */
function cannotRebuildError(
  folder: string,
  name: string,
  damage: DamagedFileError,
): DamagedFileError {
  const hasNodes = listFolder(join(folder, "nodes")).length > 0;
  const clusterFilePath = join(folder, "cluster.json");
  return new DamagedFileError("failed", damage.message, {
    why: [
      ...damage.why,
      hasNodes ? "it cannot be rebuilt from the nodes' logs" : "its folder contains no nodes",
    ],
    try: hasNodes
      ? [`restore ${clusterFilePath} from a backup`]
      : [
          `quorate up --name ${name} --dir FOLDER   (if its nodes are elsewhere)`,
          `quorate down --purge --name ${name}   (there is no data here)`,
        ],
    cause: damage,
  });
}
