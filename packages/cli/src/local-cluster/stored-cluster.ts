import { join } from "node:path";

import type { ClusterId, NodeId } from "@quorate/wire";

import { CommandError } from "../shell/errors.ts";
import type { JsonFields } from "./json-file.ts";
import { readJsonFields } from "./json-file.ts";

export const FORMAT_VERSION = 2;

/** Clusters of this format have the nodes that they were made with, and no others. */
const FIXED_NODES_FORMAT = 1;

/** One node of a local cluster. Its port is fixed when the node is made. */
export interface LocalNode {
  readonly id: NodeId;
  readonly host: string;
  readonly port: number;
  /** It joins the running cluster, and has not run yet: its data folder is still to be made. */
  readonly joining: boolean;
}

/** What `cluster.json` says: the shape of a local cluster, which grows and shrinks. */
export interface ClusterFile {
  readonly name: string;
  /** Minted at `up`: a node refuses to talk to nodes of another cluster. */
  readonly clusterId: ClusterId;
  readonly createdAt: string;
  /** Folder of `nodes/`: where logs and data are now. */
  readonly directory: string;
  readonly nodes: readonly LocalNode[];
  /** Names of nodes that were removed. None of them is used again: identities never repeat. */
  readonly removedIds: readonly NodeId[];
  /**
   * Whether every first node was started once. From then on a node whose data is gone is not
   * bootstrapped again: under its old name it could vote twice in one term (Raft §5.2).
   */
  readonly bootstrapped: boolean;
}

/** `cluster.json` as it is stored: its paths are those of the time when it was written. */
export interface StoredCluster extends ClusterFile {
  /** The folder in which it was written. Null: by a version that did not note it. */
  readonly home: FolderMark | null;
}

/** Tells a folder from its copies. */
export interface FolderMark {
  /** Where it was. */
  readonly path: string;
  /** What no copy of the folder has, and what it keeps when it is renamed on its disk. */
  readonly mark: string;
}

function homeOf(fields: JsonFields): FolderMark | null {
  const home = fields.has("home") ? fields.objectOrNull("home") : null;
  return home === null ? null : { path: home.path("path"), mark: home.string("mark") };
}

/** Reads what is stored in a cluster's folder, wherever that is; null where there is nothing. */
export function readStoredCluster(folder: string, name: string): StoredCluster | null {
  const path = join(folder, "cluster.json");
  const fields = readJsonFields(path);
  if (fields === null) return null;
  const formatVersion = fields.integer("formatVersion");
  if (formatVersion !== FORMAT_VERSION && formatVersion !== FIXED_NODES_FORMAT) {
    throw new CommandError("failed", `${path} has format ${formatVersion}`, {
      why: [`this version of quorate reads formats ${FIXED_NODES_FORMAT} and ${FORMAT_VERSION}`],
      try: ["use the version of quorate that made the cluster"],
    });
  }
  return {
    name,
    clusterId: fields.identifier("clusterId"),
    createdAt: fields.string("createdAt"),
    directory: fields.path("directory"),
    bootstrapped: fields.boolean("bootstrapped"),
    removedIds: formatVersion === FIXED_NODES_FORMAT ? [] : fields.identifiers("removedIds"),
    home: homeOf(fields),
    nodes: fields.objects("nodes").map((node) => ({
      id: node.identifier("id"),
      host: node.string("host"),
      port: node.integer("port"),
      joining: node.has("joining") && node.boolean("joining"),
    })),
  };
}
