import { LIMITS } from "@quorate/wire";
import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { isIdentifier } from "@quorate/wire";
import { parseAddress } from "@quorate/wire/net";
import { expandHome, parseWholeNumber } from "@quorate/wire/text";
import { type EtcdValues, parseEtcdAdvertise } from "./etcd-config.ts";
import { parseMembers } from "./initial-cluster.ts";
import type { Member } from "./initial-cluster.ts";
import type { Parsed } from "./parsed.ts";
import { show } from "./parsed.ts";
import type { SecurityValues } from "./security-config.ts";
import { parseTlsNames } from "./security-config.ts";

/** Log levels, from least to most verbose. */
export const LOG_LEVELS = ["silent", "fatal", "error", "warn", "info", "debug", "trace"] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];

/** The validated value of each setting. */
export interface SettingValues extends SecurityValues, EtcdValues {
  readonly name: string;
  readonly "data-dir": string;
  readonly listen: string;
  readonly advertise: string;
  readonly "http-listen": string;
  readonly "cluster-id": string;
  readonly "initial-cluster": readonly Member[];
  readonly bootstrap: boolean;
  readonly join: boolean;
  readonly "auto-join": boolean;
  readonly "auto-replace-ms": number;
  readonly "hold-upgrades": boolean;
  readonly "tick-ms": number;
  readonly "heartbeat-ms": number;
  readonly "election-timeout-ms": number;
  readonly "lease-reads": boolean;
  readonly "snapshot-log-bytes": number;
  readonly "snapshot-send-rate": number;
  readonly "trailing-entries": number;
  readonly "store-max-bytes": number;
  readonly "history-revisions": number;
  readonly "history-ms": number;
  readonly "history-bytes": number;
  readonly "max-txn-ops": number;
  readonly "allow-faults": boolean;
  readonly "log-level": LogLevel;
  readonly "log-file": string;
  readonly "log-max-bytes": number;
}
export type SettingKey = keyof SettingValues;

/** One setting: a flag of the daemon and a key of its configuration file. */
export interface Setting<T> {
  /** The value's placeholder in the help. Null for a switch, which takes no value. */
  readonly placeholder: string | null;
  readonly description: string;
  /** The smallest and the largest value of a number. */
  readonly range?: readonly [min: number, max: number];
  readonly parse: (raw: unknown) => Parsed<T>;
}

/** Strips surrounding whitespace, including the CR from a script that was saved on Windows. */
const trimmed = (raw: unknown): string => (typeof raw === "string" ? raw.trim() : "");

const identifier =
  (example: string): ((raw: unknown) => Parsed<string>) =>
  (raw) =>
    isIdentifier(trimmed(raw))
      ? { kind: "value", value: trimmed(raw) }
      : {
          kind: "fault",
          problem: `${show(raw)} is not 1 to 64 characters (A-Z a-z 0-9 . _ -), starting with a letter or digit`,
          remedy: `a name such as ${example}`,
        };

const address = (raw: unknown): Parsed<string> =>
  parseAddress(trimmed(raw)) !== null
    ? { kind: "value", value: trimmed(raw) }
    : {
        kind: "fault",
        problem: `${show(raw)} is not host:port`,
        remedy: "an address such as 127.0.0.1:7001 or [::1]:7001",
      };

/** Accepts `HOST:PORT`, or a port alone. */
export function portOrAddress(raw: unknown, example = 7081): Parsed<string> {
  const value = typeof raw === "number" ? String(raw) : trimmed(raw);
  if (parseAddress(/^\d+$/u.test(value) ? `localhost:${value}` : value) !== null) {
    return { kind: "value", value };
  }
  const remedy = `${example} for the host that the node listens on, or an address such as 0.0.0.0:${example}`;
  return { kind: "fault", problem: `${show(raw)} is neither a port nor host:port`, remedy };
}

const path = (raw: unknown): Parsed<string> => {
  if (typeof raw !== "string" || raw === "" || raw.includes("\0")) {
    const problem = `${show(raw)} is not a path`;
    return { kind: "fault", problem, remedy: "the path of a file or directory" };
  }
  const value = expandHome(raw, homedir, existsSync);
  if (!/^[~$]/u.test(value) || existsSync(value)) return { kind: "value", value };
  return {
    kind: "fault",
    problem: `${show(raw)} begins with something that only a shell expands`,
    remedy: `the full path, or ${show(`./${raw}`)} if that is really its name`,
  };
};

const wholeNumber = (
  unit: string,
  min: number,
  max: number,
): Pick<Setting<number>, "range" | "parse"> => ({
  range: [min, max],
  parse: (raw) => {
    const isText = typeof raw === "number" || typeof raw === "string";
    const value = isText ? parseWholeNumber(String(raw)) : null;
    return value !== null && value >= min && value <= max
      ? { kind: "value", value }
      : {
          kind: "fault",
          problem: `${show(raw)} is not a whole number of ${unit} from ${min} to ${max}`,
          remedy: `a number from ${min} to ${max}`,
        };
  },
});

const toggle = (raw: unknown): Parsed<boolean> =>
  typeof raw === "boolean"
    ? { kind: "value", value: raw }
    : { kind: "fault", problem: `${show(raw)} is neither true nor false`, remedy: "true or false" };

const logLevel = (raw: unknown): Parsed<LogLevel> => {
  const value = LOG_LEVELS.find((level) => level === trimmed(raw));
  return value === undefined
    ? {
        kind: "fault",
        problem: `${show(raw)} is not a log level`,
        remedy: LOG_LEVELS.join(", "),
      }
    : { kind: "value", value };
};

/** A secret that was given in place of its path must not be repeated in an error or in the log. */
const pemFile = (raw: unknown): Parsed<string> =>
  typeof raw === "object" || (typeof raw === "string" && raw.includes("-----BEGIN"))
    ? { kind: "fault", problem: "is not a path", remedy: "the path of the file, not its contents" }
    : path(raw);

/** All settings, in the order of the help. Both the file and the command line use this table. */
export const SETTINGS: { readonly [K in SettingKey]: Setting<SettingValues[K]> } = {
  name: {
    placeholder: "n1",
    description: "name of this node; unique in its cluster",
    parse: identifier("n1"),
  },
  "data-dir": {
    placeholder: "DIR",
    description: "directory for the Raft log and snapshots; locked while in use",
    parse: path,
  },
  listen: {
    placeholder: "HOST:PORT",
    description: "address to listen on (default: from initial-cluster)",
    parse: address,
  },
  advertise: {
    placeholder: "HOST:PORT",
    description: "address for peers and clients (default: from initial-cluster)",
    parse: address,
  },
  "http-listen": {
    placeholder: "[HOST:]PORT",
    description: "serve metrics and probes over HTTP (default host: listen's)",
    parse: portOrAddress,
  },
  "etcd-listen": {
    placeholder: "[HOST:]PORT",
    description: "serve etcd's API, as gRPC and JSON (default host: listen's)",
    parse: (raw) => portOrAddress(raw, 2379),
  },
  "etcd-advertise": {
    placeholder: "HOST:PORT",
    description: "address or URL for etcd's clients (default: from etcd-listen)",
    parse: parseEtcdAdvertise,
  },
  "cluster-id": {
    placeholder: "ID",
    description: "name of the cluster; checked on every connection",
    parse: identifier("demo"),
  },
  "initial-cluster": {
    placeholder: "n1=HOST:PORT,…",
    description: "names and addresses of all members, including this node",
    parse: parseMembers,
  },
  bootstrap: {
    placeholder: null,
    description: "first start only: create the data directory for a new cluster",
    parse: toggle,
  },
  join: {
    placeholder: null,
    description: "first start only: create the data directory, wait to be added",
    parse: toggle,
  },
  "auto-join": {
    placeholder: null,
    description: "without data, wait for quorate init or join the cluster",
    parse: toggle,
  },
  "auto-replace-ms": {
    placeholder: "MS",
    description: "silence before replacing a wiped member (default 30000; 0: off)",
    ...wholeNumber("milliseconds", 0, 2 ** 31),
  },
  "hold-upgrades": {
    placeholder: null,
    description: "keep the data format until quorate finish-upgrade",
    parse: toggle,
  },
  "cluster-key": {
    placeholder: "FILE",
    description: "enables TLS: the node issues its own certificate from this key",
    parse: pemFile,
  },
  "tls-names": {
    placeholder: "HOST,…",
    description: "more host names and IP addresses for that certificate",
    parse: parseTlsNames,
  },
  "tls-cert": {
    placeholder: "FILE",
    description: "instead of cluster-key: a certificate from your own CA",
    parse: pemFile,
  },
  "tls-key": { placeholder: "FILE", description: "the private key of tls-cert", parse: pemFile },
  "tls-ca": { placeholder: "FILE", description: "the CAs to trust with tls-cert", parse: pemFile },
  "tls-crl": {
    placeholder: "FILE",
    description: "revocation lists of those CAs (default: none)",
    parse: pemFile,
  },
  secure: {
    placeholder: null,
    description: "require TLS and authentication from the first start",
    parse: toggle,
  },
  "tick-ms": {
    placeholder: "MS",
    description: "must divide heartbeat-ms and election-timeout-ms (default 10)",
    ...wholeNumber("milliseconds", 1, 1000),
  },
  "heartbeat-ms": {
    placeholder: "MS",
    description: "interval between the leader's heartbeats (default 50)",
    ...wholeNumber("milliseconds", 1, 60_000),
  },
  "election-timeout-ms": {
    placeholder: "MS",
    description: "minimum election timeout, at least 3 heartbeats (default 300)",
    ...wholeNumber("milliseconds", 3, 600_000),
  },
  "lease-reads": {
    placeholder: null,
    description: "serve reads from a leader lease; set on all members or none",
    parse: toggle,
  },
  "snapshot-log-bytes": {
    placeholder: "BYTES",
    description: "take a snapshot after this much log growth (default 32 MiB)",
    ...wholeNumber("bytes", 4096, 2 ** 40),
  },
  "snapshot-send-rate": {
    placeholder: "BYTES",
    description: "maximum snapshot bytes sent per second (default 64 MiB)",
    ...wholeNumber("bytes", 65_536, 2 ** 40),
  },
  "trailing-entries": {
    placeholder: "N",
    description: "entries kept after a snapshot for slow followers (default 10000)",
    ...wholeNumber("entries", 1, 100_000_000),
  },
  "store-max-bytes": {
    placeholder: "BYTES",
    description: "store size that stops puts (default 2 GiB, less in a container)",
    ...wholeNumber("bytes", 65_536, 2 ** 40),
  },
  "history-revisions": {
    placeholder: "N",
    description: "keep at least this many revisions of history (default 10000)",
    ...wholeNumber("revisions", 1, 100_000_000),
  },
  "history-ms": {
    placeholder: "MS",
    description: "keep history this long, if it has room (default 600000)",
    ...wholeNumber("milliseconds", 0, 2 ** 40),
  },
  "history-bytes": {
    placeholder: "BYTES",
    description: "compact history early above this size (default: keys + 64 MiB)",
    ...wholeNumber("bytes", 4096, 2 ** 40),
  },
  "max-txn-ops": {
    placeholder: "COUNT",
    description: "operations per transaction; set it on every member (default 128)",
    ...wholeNumber(
      "operations",
      LIMITS.transactionOperations.value,
      LIMITS.longTransactionOperations.value,
    ),
  },
  "allow-faults": {
    placeholder: null,
    description: "for tests: let clients partition, stall or crash this node",
    parse: toggle,
  },
  "log-level": {
    placeholder: "LEVEL",
    description: `${LOG_LEVELS.join(", ")} (default info)`,
    parse: logLevel,
  },
  "log-file": {
    placeholder: "FILE",
    description: "append the log to this file (default: standard output)",
    parse: path,
  },
  "log-max-bytes": {
    placeholder: "BYTES",
    description: "rotate the log file to FILE.1 at this size (default: never)",
    ...wholeNumber("bytes", 4096, 2 ** 40),
  },
};

export function isSettingKey(key: string): key is SettingKey {
  return Object.hasOwn(SETTINGS, key);
}

/** Makes `dataDir`, `data_dir` and `data-dir` one name. */
export function plainName(name: string): string {
  return name.toLowerCase().replaceAll(/[-_]/gu, "");
}

/** The setting that `name` spells differently, or without its unit. */
export function settingLike(name: string): string | undefined {
  const plain = plainName(name).replace("interval", "");
  return Object.keys(SETTINGS).find((key) => [plain, `${plain}ms`].includes(plainName(key)));
}
