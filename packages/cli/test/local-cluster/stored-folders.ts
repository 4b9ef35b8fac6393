import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import type { ClusterFile } from "../../src/local-cluster/folders/cluster-file.ts";
import { writeClusterFile } from "../../src/local-cluster/folders/cluster-file.ts";
import type { LocalNodeReport } from "../../src/local-cluster/local-cluster.ts";

/** What a stopped cluster of two nodes leaves behind, as far as the command looks at it. */
export function storeCluster(
  stateRoot: string,
  name: string,
  changes: Partial<ClusterFile> = {},
): ClusterFile {
  const file: ClusterFile = {
    name,
    clusterId: `${name}-0123456789ab`,
    createdAt: "2026-01-01T00:00:00.000Z",
    directory: join(stateRoot, name),
    nodes: [1, 2].map((number) => ({
      id: `n${number}`,
      host: "127.0.0.1",
      port: number,
      joining: false,
    })),
    removedIds: [],
    bootstrapped: true,
    ...changes,
  };
  writeClusterFile(stateRoot, file);
  for (const { id } of file.nodes) storeNode(file, id);
  return file;
}

/** Writes a node's folder, with a database that names its cluster and a log that records one start. */
export function storeNode(file: ClusterFile, id: string): void {
  const folder = join(file.directory, "nodes", id);
  const data = join(folder, "data");
  mkdirSync(data, { recursive: true });
  const row = `${file.clusterId}${id}0f0f0f0f2026-01-01`;
  writeFileSync(join(data, "raft.db"), `SQLite format 3\0${"\0".repeat(5_000)}${row}`);
  const initialCluster = file.nodes.map((node) => ({
    id: node.id,
    address: `${node.host}:${node.port}`,
  }));
  const config = { nodeId: id, dataDirectory: data, clusterId: file.clusterId, initialCluster };
  const start = { level: "info", time: file.createdAt, nodeId: id, config, msg: "starting" };
  writeFileSync(join(folder, "node.log"), `${JSON.stringify(start)}\n`);
}

/** Rewrites `cluster.json` in the first release's format, which records only the data folder. */
export function asFirstRelease(stateRoot: string, name: string): void {
  const path = join(stateRoot, name, "cluster.json");
  const { home: _home, ...fields } = JSON.parse(readFileSync(path, "utf8")) as { home?: unknown };
  writeFileSync(path, JSON.stringify(fields));
}

/** The report of node n1, whose process runs. */
export function localNode(changes: Partial<LocalNodeReport>): LocalNodeReport {
  const process = { state: "running", pid: 77, latestRun: null, pidRecycled: false } as const;
  const data = { dataLost: false, folderProblem: null, dataDirectory: "/nowhere", logPath: "" };
  return {
    id: "n1",
    clusterId: "demo",
    address: "127.0.0.1:1",
    port: 1,
    ...process,
    ...data,
    ...changes,
  };
}
