import { statSync } from "node:fs";
import { resolve } from "node:path";

import { type Credentials, readCredentials, RequestError } from "@quorate/wire/client";
import { dialerFor, isClusterKey, isContents } from "@quorate/wire/credentials";

import type { ConnectionSettings } from "../connection-settings.ts";
import type { LocalCluster } from "../local-cluster/local-cluster.ts";
import type { CommandContext, FileOption, Target } from "../shell/context.ts";
import { CommandError } from "../shell/errors.ts";
import { withHome } from "../shell/input-file.ts";
import { type DaemonConfig, readDaemonConfig } from "./daemon-config.ts";

/** How a command connects to its target. */
interface Access {
  readonly settings: ConnectionSettings;
  /** Where the credentials come from, for `--verbose`. Null: plaintext. */
  readonly rule: string | null;
  readonly known: Pick<Target, "clusterKey" | "clusterId" | "members">;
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
    const read = origin === null ? null : credentialsIn(origin);
    const path = origin === null ? null : lastingPathOf(origin);
    const givenKey = read !== null && isClusterKey(read) ? path : null;
    const clusterKey = givenKey ?? config?.clusterKey ?? cluster?.keyPath ?? null;
    const clusterId = cluster?.file.clusterId ?? config?.clusterId ?? read?.clusterId ?? null;
    const known = {
      ...(clusterKey === null ? {} : { clusterKey }),
      ...(clusterId === null ? {} : { clusterId }),
      ...(config === null ? {} : { members: config.members }),
    };
    const rule = origin === null ? null : `from ${origin.source}`;
    return { settings: this.#withLogin(path ?? read ?? false), rule, known };
  }

  #read(file: FileOption): DaemonConfig {
    return (this.#config ??= readDaemonConfig(file, this.#context.environment));
  }

  /** QUORATE_CONFIG is about another cluster if the command line names one. */
  #configFor(cluster: LocalCluster | null): DaemonConfig | null {
    const { config, credentials } = this.#context.options;
    if (config === null || config.isFlagged) return config && this.#read(config);
    if (cluster !== null) return null;
    const read = this.#read(config);
    const named = credentials?.isFlagged === true ? credentialsIn(credentials).clusterId : null;
    return named === null || named === (read.clusterId ?? named) ? read : null;
  }

  /** Flags come before variables, and credentials before a configuration's key. */
  #originFor(cluster: LocalCluster | null, config: DaemonConfig | null): Origin | null {
    const { credentials, config: configFile } = this.#context.options;
    if (credentials?.isFlagged === true) return credentials;
    const source = configFile?.source ?? "";
    const inConfig = (path: string | null | undefined, key: string): Origin | null =>
      typeof path === "string" ? { path, source: `the ${key} of ${source}` } : null;
    const key = inConfig(config?.clusterKey, "cluster-key");
    if (configFile?.isFlagged === true && key !== null) return key;
    const clusterId = cluster?.file.clusterId ?? (configFile?.isFlagged ? config?.clusterId : null);
    if (credentials !== null && this.#mayBeFor(credentials, clusterId ?? null)) return credentials;
    const local = cluster?.keyPath ?? null;
    if (local !== null) return { path: local, source: "the local cluster's key" };
    return key ?? inConfig(config?.tlsCa, "tls-ca");
  }

  /** QUORATE_CREDENTIALS yields to a flag that names another cluster. */
  #mayBeFor(credentials: FileOption, clusterId: string | null): boolean {
    const { clusterNameFlagged, config } = this.#context.options;
    if (clusterId === null || !(clusterNameFlagged || config?.isFlagged === true)) return true;
    return (credentialsIn(credentials).clusterId ?? clusterId) === clusterId;
  }

  #withLogin(credentials: ConnectionSettings["credentials"]): ConnectionSettings {
    const { options, password } = this.#context;
    if (options.user === null || password === null) return { credentials };
    if (credentials === false) {
      throw new CommandError("usage", "a password is sent only to nodes that TLS has verified", {
        why: ["--user needs the cluster's CA certificate, which every credentials file contains"],
        try: ["add --credentials <file>   (a credentials file, or the CA's PEM file)"],
      });
    }
    const settings = { credentials, user: options.user, password: password() };
    usage("--user", () => dialerFor(settings));
    return settings;
  }
}
