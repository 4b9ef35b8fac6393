import { existsSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";

import type { Authority, ClusterKey } from "@quorate/wire/pki";
import { persistFile } from "@quorate/wire/files";
import * as pki from "@quorate/wire/pki";

import type { Target } from "../cluster/target.ts";
import { resolveTarget } from "../target/resolve-target.ts";
import { DEFAULT_ENDPOINT_SOURCE } from "../target/unreachable.ts";
import { setConnectionSettings } from "../connection/connection-settings.ts";
import { readKeyFile } from "../connection/read-key-file.ts";
import { withFileErrors } from "../shell/file-failure.ts";
import { caPathOf } from "../local-cluster/folders/stored-cluster.ts";
import type { JsonValue } from "../output/json.ts";
import type { CommandContext } from "../input/context.ts";
import { CommandError } from "../shell/errors.ts";
import { expandTilde } from "../input/input-file.ts";
import { quoteForShell } from "../shell/shell-word.ts";

/**
 * A file that holds a cluster key: the private key of the cluster's certificate authority (CA),
 * with its certificates. The file also serves as the admin's credentials.
 */
export interface KeyFile {
  readonly path: string;
  readonly key: ClusterKey;
  /**
   * The file's shell-quoted path with a leading space, to append to commands that the CLI suggests.
   * Empty if the user did not have to name the file.
   */
  readonly commandArgument: string;
}

/**
 * Reads the key file whose path was given on the command line.
 * @throws CommandError.
 */
export function readNamedKeyFile(file: string): KeyFile {
  const path = expandTilde(file);
  const key = readKeyFile(path);
  if (key !== null) return { path, key, commandArgument: ` ${quoteForShell(path)}` };
  throw new CommandError("notFound", `there is no file ${path}`);
}

/**
 * Finds a cluster key and the cluster that it belongs to. The key is read from `keyPath`. Without
 * `keyPath`, the target cluster's own key file is used. From then on, the command connects with
 * this key as its admin credentials. The returned `target` is null if the endpoints of the key's
 * cluster are unknown.
 */
export function resolveKeyAndTarget(
  context: CommandContext,
  keyPath: string | undefined,
): { readonly file: KeyFile; readonly target: Target | null } {
  let file = keyPath === undefined ? null : readNamedKeyFile(keyPath);
  const credentials =
    file === null
      ? context.options.credentials
      : { path: resolve(file.path), source: "the key file", isFromFlag: true };
  const target = resolveTarget({ ...context, options: { ...context.options, credentials } });
  if (file === null && target.clusterKeyPath === undefined) {
    throw new CommandError("usage", "which cluster key?", {
      why: ["a plaintext cluster has none, and neither has one with your own CA"],
      try: ["give the key's file", "add --config FOLDER/quorate.json"],
    });
  }
  file ??= { ...readNamedKeyFile(target.clusterKeyPath ?? ""), commandArgument: "" };
  setConnectionSettings({ credentials: resolve(file.path) });
  const { clusterId } = file.key;
  const isOtherCluster = (target.clusterId ?? clusterId) !== clusterId;
  return {
    file,
    target: target.endpointsSource === DEFAULT_ENDPOINT_SOURCE || isOtherCluster ? null : target,
  };
}

/** Replaces the key, unless another command has changed the file since it was read. */
export function replaceKeyFile({ path, key }: KeyFile, newKey: ClusterKey): void {
  if (readKeyFile(path)?.cert !== key.cert) {
    throw new CommandError("localConflict", `${path} was changed by someone else meanwhile`, {
      try: [`quorate key status ${quoteForShell(path)}`],
    });
  }
  // Update the CA certificate file, if there is one, before the key file. If the command is
  // interrupted between the two writes, the key is still unchanged, so the command can be repeated.
  // Overwriting the CA file in place keeps its permissions.
  const caPath = caPathOf(path);
  if (existsSync(caPath)) {
    withFileErrors(caPath, "written", () => {
      writeFileSync(caPath, newKey.ca.join(""));
      persistFile(caPath);
    });
  }
  withFileErrors(path, "written", () =>
    pki.writeSecretFile(path, pki.serializeClusterKey(newKey), "replace"),
  );
}

/**
 * The fields that all JSON output about a key includes. `signer` is the CA that signs new
 * certificates. `previous` is the old CA, which is still trusted during a key rotation.
 */
export function keyFields({
  path,
  key,
}: Omit<KeyFile, "commandArgument">): Record<string, JsonValue> {
  const authorityFields = ({ id, expiresAtMs }: Authority): JsonValue => ({
    id,
    expiresAt: new Date(expiresAtMs).toISOString(),
  });
  const previous = key.previous === null ? null : authorityFields(key.previous);
  return {
    file: resolve(path),
    clusterId: key.clusterId,
    signer: authorityFields(key.signer),
    previous,
  };
}
