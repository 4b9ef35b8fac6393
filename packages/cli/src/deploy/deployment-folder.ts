import { chmodSync, existsSync, mkdirSync, readFileSync, statSync } from "node:fs";
import { dirname, join } from "node:path";

import {
  ClusterKeyError,
  createClusterKey,
  parseClusterKey,
  serializeClusterKey,
  writeSecretFile,
} from "@quorate/wire/pki";
import { parseLenientJson } from "@quorate/wire/text";

import { onFile, onFileIfThere } from "../shell/file-failure.ts";
import { replaceFile } from "../local-cluster/folders/state-directory.ts";
import { caPathOf } from "../local-cluster/folders/stored-cluster.ts";
import { CommandError } from "../shell/errors.ts";
import { CONFIG_FILE, type GeneratedFile, KEY_FILE, type PlannedNode } from "./deployment.ts";

/** `replaced`: the previous contents are in `FILE.old`. */
export type FileOutcome = "created" | "kept" | "replaced";

/** The folder of `quorate new`. It may be left from an earlier run, finished or not. */
export class DeploymentFolder {
  readonly path: string;
  /** The contents of its configuration file. Null if it has none yet. */
  readonly settings: Readonly<Record<string, unknown>> | null;
  readonly #clusterId: string;

  /** Only reads. @throws CommandError if the folder is not this cluster's, or has lost its key. */
  constructor(path: string, clusterId: string) {
    this.path = path;
    this.#clusterId = clusterId;
    this.settings = this.#readSettings();
    const key = this.read(KEY_FILE);
    if (key !== null) this.#requireCluster(KEY_FILE, this.#clusterOfKey(key));
    if (this.settings === null) return;
    this.#requireCluster(CONFIG_FILE, this.settings["cluster-id"]);
    // The key is written first, so it was removed, or the folder came from version control.
    if (key === null) {
      throw new CommandError("localConflict", `${path} has a configuration, but no ${KEY_FILE}`, {
        why: ["a new key would not fit a cluster that was started with the old one"],
        try: [`copy ${KEY_FILE} back from a host`, "--dir OTHER, for a new cluster"],
      });
    }
  }

  /** The nodes in its configuration file. */
  get nodes(): PlannedNode[] {
    const listed = this.settings?.["initial-cluster"] ?? {};
    const pairs: unknown[][] =
      typeof listed === "string"
        ? (listed.match(/[^,\s]+/gu) ?? []).map((pair) => pair.split("="))
        : Object.entries(listed);
    return pairs.map(([name, address]) => ({ name: String(name), address: String(address) }));
  }

  /** The `UID:GID` that owns the key, or that will. */
  get keyOwner(): string {
    const stats = statSync(join(this.path, KEY_FILE), { throwIfNoEntry: false });
    return `${stats?.uid ?? process.geteuid?.() ?? 0}:${stats?.gid ?? process.getegid?.() ?? 0}`;
  }

  read(name: string): string | null {
    const path = join(this.path, name);
    return onFileIfThere(path, "read", () => readFileSync(path, "utf8"));
  }

  /** Never replaces a key, even one that a concurrent command has just written. */
  async createKey(): Promise<FileOutcome> {
    const path = join(this.path, KEY_FILE);
    if (existsSync(path)) return "kept";
    const text = serializeClusterKey(await createClusterKey(this.#clusterId));
    onFile(path, "written", () => {
      mkdirSync(this.path, { recursive: true, mode: 0o700 });
      writeSecretFile(path, text, "create");
    });
    return "created";
  }

  /** The CAs of the key, which must exist. */
  caFile(): GeneratedFile {
    const { ca } = parseClusterKey(this.read(KEY_FILE) ?? "");
    return { path: caPathOf(KEY_FILE), text: ca.join(""), listsNodes: true };
  }

  /** Keeps an existing file, which may have been edited, unless `mayReplace` and it lists the nodes. */
  write({ path: name, text, listsNodes }: GeneratedFile, mayReplace: boolean): FileOutcome {
    const path = join(this.path, name);
    const old = this.read(name);
    if (old === text || (old !== null && !(listsNodes && mayReplace))) return "kept";
    onFile(path, "written", () => {
      mkdirSync(dirname(path), { recursive: true });
      if (old !== null) replaceFile(`${path}.old`, old);
      replaceFile(path, text);
      chmodSync(path, 0o644);
    });
    return old === null ? "created" : "replaced";
  }

  #readSettings(): Record<string, unknown> | null {
    const text = this.read(CONFIG_FILE);
    if (text === null) return null;
    try {
      return { ...(parseLenientJson(text) as object) };
    } catch (cause) {
      throw new CommandError("localConflict", `${join(this.path, CONFIG_FILE)} is not valid JSON`, {
        why: cause instanceof Error ? [cause.message] : [],
        try: ["correct it", "--dir OTHER"],
      });
    }
  }

  #clusterOfKey(text: string): string {
    try {
      return parseClusterKey(text).clusterId;
    } catch (error) {
      if (!(error instanceof ClusterKeyError)) throw error;
      throw new CommandError("localConflict", `${join(this.path, KEY_FILE)} ${error.message}`, {
        why: ["a key is never overwritten"],
        try: ["--dir OTHER"],
      });
    }
  }

  #requireCluster(name: string, found: unknown): void {
    if (found === this.#clusterId) return;
    const what = `${join(this.path, name)} does not belong to cluster "${this.#clusterId}"`;
    throw new CommandError("localConflict", what, {
      why: typeof found === "string" ? [`it belongs to "${found}"`] : [],
      try: ["--dir OTHER"],
    });
  }
}
