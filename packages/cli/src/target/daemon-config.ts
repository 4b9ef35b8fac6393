import { readFileSync } from "node:fs";
import { dirname, resolve } from "node:path";

import { isIdentifier } from "@quorate/wire";
import { formatAddress, parseAddress } from "@quorate/wire/net";
import { decodeFile, parseLenientJson } from "@quorate/wire/text";

import type { ConfiguredMember } from "../cluster/target.ts";
import type { FileOption } from "../input/context.ts";
import { type Environment, environmentValue } from "../shell/environment.ts";
import { CommandError } from "../shell/errors.ts";
import { withHome } from "../input/input-file.ts";

/** What a client needs from a daemon's configuration. Paths are absolute. */
export interface DaemonConfig {
  readonly clusterId: string | null;
  readonly members: readonly ConfiguredMember[];
  readonly isAutoJoin: boolean;
  /** The members' addresses or, if it lists none, the daemon's own. */
  readonly endpoints: readonly string[];
  readonly clusterKey: string | null;
  readonly tlsCa: string | null;
}

const FILE_PROBLEMS: Readonly<Record<string, string>> = {
  ENOENT: "there is no such file",
  EACCES: "this user may not read it",
  EISDIR: "it is a directory; name the file in it, such as quorate.json",
};

function unusable({ source, path }: FileOption, problem: string, remedy?: string): CommandError {
  return new CommandError("usage", `${source}: ${path}: ${problem}`, {
    try: [remedy ?? "the file that the nodes get as quorated --config"],
  });
}

function readSettings(file: FileOption): Readonly<Record<string, unknown>> {
  let text: string;
  try {
    text = decodeFile(readFileSync(withHome(file.path))) ?? "";
  } catch (error) {
    const { code = "" } = error as NodeJS.ErrnoException;
    throw unusable(file, FILE_PROBLEMS[code] ?? `it cannot be read (${code})`);
  }
  if (/-----BEGIN |"quorate-credentials"/u.test(text)) {
    throw unusable(file, "it holds credentials, not a configuration", `--credentials ${file.path}`);
  }
  try {
    const settings = parseLenientJson(text);
    if (isObject(settings)) return settings;
  } catch {
    // The parser's message quotes the file, which may be a wrong and secret one.
  }
  throw unusable(file, "it does not contain a JSON object");
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function addressIn(file: FileOption, key: string, value: unknown): string {
  const address = typeof value === "string" ? parseAddress(value.trim()) : null;
  if (address === null) throw unusable(file, `${key} has an address that is not host:port`);
  return formatAddress(address);
}

/** Parses `n1=host:port,n2=host:port`, or an object that maps names to addresses. */
function membersIn(file: FileOption, value: unknown): ConfiguredMember[] {
  const parts = typeof value === "string" ? value.split(/[,\r\n]/u) : [value];
  const pairs = isObject(value)
    ? Object.entries(value)
    : parts.map((part) => String(part).trim().split("=")).filter(([name]) => name !== "");
  const members = pairs.map(([name = "", address]) => {
    if (!isIdentifier(name.trim())) {
      throw unusable(file, "initial-cluster is not a list of members");
    }
    return { name: name.trim(), address: addressIn(file, "initial-cluster", address) };
  });
  return members.toSorted((left, right) => (left.name < right.name ? -1 : 1));
}

/**
 * Reads the file of `--config`. As in the daemon, QUORATED_ variables override it, so that a command
 * in a node's container sees what the node sees.
 *
 * @throws CommandError `usage`.
 */
export function readDaemonConfig(file: FileOption, environment: Environment): DaemonConfig {
  const settings = readSettings(file);
  const variable = (key: string): string | null =>
    environmentValue(environment, `QUORATED_${key.toUpperCase().replaceAll("-", "_")}`, String);
  const text = (key: string): string | null => {
    const value = variable(key) ?? settings[key] ?? null;
    if (value === null || typeof value === "string") return value?.trim() ?? null;
    throw unusable(file, `${key} is not text`);
  };
  const path = (key: string): string | null => {
    const value = text(key);
    const base = variable(key) === null ? dirname(withHome(file.path)) : ".";
    return value === null ? null : resolve(base, withHome(value));
  };
  const members = membersIn(file, variable("initial-cluster") ?? settings["initial-cluster"] ?? "");
  const own = members.length > 0 ? null : (text("advertise") ?? text("listen"));
  return {
    clusterId: text("cluster-id"),
    members,
    isAutoJoin: /^(?:true|1)$/iu.test(
      variable("auto-join") ?? String(settings["auto-join"] === true),
    ),
    endpoints:
      own === null
        ? members.map(({ address }) => address)
        : [addressIn(file, "advertise or listen", own)],
    clusterKey: path("cluster-key"),
    tlsCa: path("tls-ca"),
  };
}
