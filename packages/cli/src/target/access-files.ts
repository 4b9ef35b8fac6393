import { statSync } from "node:fs";
import { resolve } from "node:path";

import { type Credentials, readCredentials, RequestError } from "@quorate/client/lib";
import { dialerFor, isClusterKey, isContents } from "@quorate/client/credentials";

import type { Target } from "../cluster/target.ts";
import type { ConnectionSettings } from "../connection/connection-settings.ts";
import type { LocalCluster } from "../local-cluster/local-cluster.ts";
import type { CommandContext, FileOption } from "../input/context.ts";
import { CommandError } from "../shell/errors.ts";
import { withHome } from "../input/input-file.ts";
import { type DaemonConfig, readDaemonConfig } from "./daemon-config.ts";

/** How a command connects to its target. */
interface Access {
  readonly settings: ConnectionSettings;
  readonly known: Pick<
    Target,
    "clusterKey" | "clusterId" | "members" | "isAutoJoin" | "credentialsRule"
  >;
}

type Origin = Pick<FileOption, "path" | "source">;

/** A pipe can be read only once, but a command may resolve its target several times. */
const readBefore = new WeakMap<Origin, Credentials>();

function usage<T>(source: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof RequestError)) throw error;
    const remedies = source === "QUORATE_CREDENTIALS" ? [`unset ${source}`] : [];
    throw new CommandError("usage", `${source}: ${error.message}`, {
      try: ["--credentials <file>   (from `user add --out`, or the cluster key)", ...remedies],
    });
  }
}

function credentialsIn(file: Origin): Credentials {
  const read = readBefore.get(file) ?? usage(file.source, () => readCredentials(file.path));
  readBefore.set(file, read);
  return read;
}

/** The absolute path, if the file can be read again when it is replaced. */
function lastingPathOf({ path }: Origin): string | null {
  return !isContents(path) && statSync(withHome(path)).isFile() ? resolve(withHome(path)) : null;
}

function knownOf(cluster: LocalCluster | null, config: DaemonConfig | null): Access["known"] {
  const clusterKey = config?.clusterKey ?? cluster?.keyPath ?? null;
  const clusterId = cluster?.file.clusterId ?? config?.clusterId ?? null;
  return {
    ...(clusterKey === null ? {} : { clusterKey }),
    ...(clusterId === null ? {} : { clusterId }),
    ...(config === null ? {} : { members: config.members, isAutoJoin: config.isAutoJoin }),
  };
}

function originAt(path: string | null | undefined, source: string): Origin | null {
  return typeof path === "string" ? { path, source } : null;
}

/** The files of `--config` and `--credentials`, or of their variables. Each is read only if needed. */
export class AccessFiles {
  readonly #context: CommandContext;
  #config: DaemonConfig | null = null;

  constructor(context: CommandContext) {
    this.#context = context;
  }

  /** The endpoints in the files that flags, or variables, name. Null if they have none. */
  endpoints(from: "flags" | "variables"): Pick<Target, "endpoints" | "rule"> | null {
    const { config, credentials } = this.#context.options;
    for (const file of [config, credentials]) {
      if (file?.isFlagged !== (from === "flags")) continue;
      const { endpoints } = file === config ? this.#read(file) : credentialsIn(file);
      if (endpoints.length > 0) return { endpoints, rule: `from ${file.source}` };
    }
    return null;
  }

  /** @param cluster the target, if it is a local cluster. @throws CommandError `usage`. */
  accessTo(cluster: LocalCluster | null): Access {
    const config = this.#configFor(cluster);
    const origin = this.#originFor(cluster, config);
    const about = knownOf(cluster, config);
    if (origin === null) return { settings: this.#withLogin(false), known: about };
    const read = credentialsIn(origin);
    const path = lastingPathOf(origin);
    const known = {
      ...(read.clusterId === null ? {} : { clusterId: read.clusterId }),
      ...about,
      ...(path !== null && isClusterKey(read) ? { clusterKey: path } : {}),
      credentialsRule: `from ${origin.source}`,
    };
    return { settings: this.#withLogin(path ?? read), known };
  }

  #read(file: FileOption): DaemonConfig {
    return (this.#config ??= readDaemonConfig(file, this.#context.environment));
  }

  /** QUORATE_CONFIG is about another cluster if the command line names one. */
  #configFor(cluster: LocalCluster | null): DaemonConfig | null {
    const { config, credentials } = this.#context.options;
    if (config === null) return null;
    if (config.isFlagged) return this.#read(config);
    if (cluster !== null) return null;
    const read = this.#read(config);
    const named = credentials?.isFlagged === true ? credentialsIn(credentials).clusterId : null;
    return named === null || named === (read.clusterId ?? named) ? read : null;
  }

  /** Flags come before variables, and credentials before a configuration's key. */
  #originFor(cluster: LocalCluster | null, config: DaemonConfig | null): Origin | null {
    const { credentials, config: configFile } = this.#context.options;
    if (credentials?.isFlagged === true) return credentials;
    const { source = "", isFlagged = false } = configFile ?? {};
    const key = originAt(config?.clusterKey, `the cluster-key of ${source}`);
    if (isFlagged && key !== null) return key;
    return (
      this.#variableFor(cluster, config) ??
      originAt(cluster?.keyPath, "the local cluster's key") ??
      key ??
      originAt(config?.tlsCa, `the tls-ca of ${source}`)
    );
  }

  /** QUORATE_CREDENTIALS, unless a flag names another cluster. */
  #variableFor(cluster: LocalCluster | null, config: DaemonConfig | null): Origin | null {
    const { credentials, clusterNameFlagged, config: configFile } = this.#context.options;
    const { clusterId } = knownOf(cluster, config);
    const isNamed = clusterNameFlagged || configFile?.isFlagged === true;
    if (credentials === null || clusterId === undefined || !isNamed) return credentials;
    return (credentialsIn(credentials).clusterId ?? clusterId) === clusterId ? credentials : null;
  }

  #withLogin(credentials: ConnectionSettings["credentials"]): ConnectionSettings {
    const { options, password } = this.#context;
    if (options.user === null || password === null) return { credentials };
    if (credentials === false) {
      throw new CommandError("usage", "a password is sent only to nodes that TLS has verified", {
        why: ["--user needs the cluster's CA certificate, which every credentials file contains"],
        try: ["add --credentials ca.pem   (the admin gets it from `auth ca`)"],
      });
    }
    const settings = { credentials, user: options.user, password: password() };
    usage("--user", () => dialerFor(settings));
    return settings;
  }
}
