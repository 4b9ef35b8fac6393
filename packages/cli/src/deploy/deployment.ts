import type { NodeId } from "@quorate/wire";

export const DEFAULT_PORT = 7001;
/** For metrics and probes. */
export const HTTP_PORT = 7081;
export const ETCD_PORT = 2379;
export const KEY_FILE = "cluster.key";
export const CONFIG_FILE = "quorate.json";

/** The folder of the configuration file and the cluster key, both on a host and in a container. */
export const CONFIG_FOLDER = "/etc/quorate";
export const STATE_FOLDER = "/var/lib/quorate";

export const WAIT_HEALTHY_COMMAND = "status --wait healthy --timeout 2m";

export interface PlannedNode {
  readonly name: NodeId;
  /** `host:port`. */
  readonly address: string;
}

/** A cluster that `quorate new` writes the files for. */
export interface Deployment {
  readonly clusterId: string;
  readonly nodes: readonly PlannedNode[];
  /**
   * The port of etcd's API, or null for none. Nodes that share a host use consecutive ports,
   * starting from this one.
   */
  readonly etcdPort: number | null;
  /**
   * The nodes whose systemd unit is named after the node. Nodes that share a host need such names
   * to keep their units apart. A node keeps its unit name even if it later has the host to itself.
   */
  readonly nodesWithNamedUnits?: ReadonlySet<NodeId>;
}

export interface GeneratedFile {
  /** Relative to the deployment's folder. */
  readonly path: string;
  readonly text: string;
  /**
   * Whether `quorate new --update` stops, instead of only warning, when the user's edits keep it
   * from replacing this file. Set this if the printed deployment steps are safe only when the file
   * has the current node list and image.
   */
  readonly blocksUpdateIfEdited: boolean;
  /**
   * Given the file as the user has edited it, returns whether it contradicts a flag passed to
   * `quorate new`, for example by listing a different number of nodes. If so, the edit is reported
   * as a conflict even if the generated `text` has not changed.
   */
  readonly contradictsFlags?: (editedText: string) => boolean;
  /**
   * True if the file is written only once, for the user to edit. Such a file is never replaced or
   * reported as edited. It lacks the checksum line that reveals edits in other generated files.
   */
  readonly belongsToUser?: boolean;
}

/** The daemon's settings, which are the same on every node. */
export function daemonSettings(
  { clusterId, nodes }: Deployment,
  dataDirectory: string,
): Record<string, unknown> {
  return {
    "cluster-id": clusterId,
    "initial-cluster": Object.fromEntries(nodes.map(({ name, address }) => [name, address])),
    "data-dir": dataDirectory,
    "cluster-key": KEY_FILE,
    secure: true,
    "auto-join": true,
  };
}

export const GITIGNORE: GeneratedFile = {
  path: ".gitignore",
  text: `# Whoever has the key has the cluster. Credentials hold private keys too.
${KEY_FILE}*
.${KEY_FILE}*
*.creds
*.tgz
*.old
`,
  blocksUpdateIfEdited: false,
  belongsToUser: true,
};
