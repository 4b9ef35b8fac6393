import { SNAPSHOT_LOG_DEFAULT_BYTES } from "../driver/snapshot-taker.ts";
import { STORE_LIMITS } from "../kv/store-limits.ts";
import type { StoreLimits } from "../kv/store-limits.ts";
import { resolve } from "node:path";
import type { ClusterId, NodeId } from "@quorate/wire";
import { RAFT_DEFAULTS } from "../raft/index.ts";
import type { ConfigFault } from "./config-error.ts";
import { ConfigError } from "./config-error.ts";
import { type EtcdConfig, etcdConfigOf, etcdFaults } from "./etcd-config.ts";
import type { Member } from "./initial-cluster.ts";
import { quotaWithin } from "./memory-quota.ts";
import { show } from "./parsed.ts";
import type { SecurityConfig } from "./security-config.ts";
import { securityFaults, securityOf } from "./security-config.ts";
import type { LogLevel, SettingKey, SettingValues } from "./settings.ts";
import { isSettingKey, settingLike, SETTINGS } from "./settings.ts";
import { ownAddressIn, startModeFaults } from "./start-mode.ts";

/** Long enough for a restart of the process or a short network fault. */
export const AUTO_REPLACE_DEFAULT_MS = 30_000;

/** The complete configuration of one node. Durations are in milliseconds. */
export interface NodeConfig extends EtcdConfig {
  /**
   * With `autoJoin`, this and the two addresses are empty if the settings leave them open. The node
   * finds them when it starts.
   */
  readonly nodeId: NodeId;
  /** An absolute path. */
  readonly dataDirectory: string;
  /** `host:port`. Port 0 picks a free port. */
  readonly listenAddress: string;
  /** The `host:port` at which peers and clients reach this node. */
  readonly advertiseAddress: string;
  /** `host:port` for metrics and probes, or a port on the host of `listenAddress`. Default: none. */
  readonly httpListen?: string;
  readonly clusterId: ClusterId;
  /** All members, sorted by id. Only a node with `autoJoin` may be missing from its own list. */
  readonly initialCluster: readonly Member[];
  /**
   * Create the data directory. Fails if it exists: a node gets its identity only once (Raft §5.2).
   */
  readonly bootstrap: boolean;
  /** Create the data directory with no members. The node then waits to be added to a cluster. */
  readonly join: boolean;
  /** Without data, the node waits for `quorate init`, or joins the cluster if that exists. */
  readonly autoJoin?: boolean;
  /**
   * How long a member must be silent before a blank node with its name replaces it. 0: never.
   * Default: 30 seconds.
   */
  readonly autoReplaceMs?: number;
  /** After an upgrade, the cluster keeps its data format until an operator finishes the upgrade. */
  readonly holdUpgrades?: boolean;
  /** Both intervals below must be multiples of this. */
  readonly tickIntervalMs: number;
  readonly heartbeatIntervalMs: number;
  /**
   * Minimum election timeout, at least 3 heartbeats. Each timeout is random in [this, 2 x this).
   */
  readonly electionTimeoutMs: number;
  /**
   * The leader serves reads without contacting a quorum for a while after it last heard from one
   * (Diss. §6.4.1). All members must use the same value. Reads stay linearizable only if no
   * member's clock runs more than 10% faster than another's, and no machine is suspended.
   */
  readonly leaseReads: boolean;
  /** Bytes of applied entries that trigger a snapshot (Raft §7). */
  readonly snapshotLogBytes: number;
  readonly snapshotSendBytesPerSecond: number;
  /** Entries that the log retains below a snapshot. */
  readonly trailingEntries: number;
  /** Default: {@link STORE_LIMITS}. */
  readonly storeLimits?: StoreLimits;
  /** Absent: the node has no certificate, and speaks only plaintext. */
  readonly security?: SecurityConfig;
  /** Lets clients inject faults. For experiments only: never use it with data that matters. */
  readonly allowFaults: boolean;
  readonly logLevel: LogLevel;
  /** Null means standard output. */
  readonly logFile: string | null;
  /** At this size the log file is rotated to `<logFile>.1`. Null or absent: it is never rotated. */
  readonly logMaxBytes?: number | null;
}

/** Unvalidated settings by key, from a command line or a JSON file. */
export type RawSettings = Readonly<Record<string, unknown>>;

/** The problem that is reported for a missing required setting. */
export const MISSING = "is missing";

const REQUIRED = ["name", "data-dir", "cluster-id", "initial-cluster"] as const;

/**
 * Validates the settings from the command line and the configuration file. Flags override the file.
 * The default quota fits in `memoryLimitBytes`.
 *
 * @throws ConfigError that lists all errors, not only the first.
 */
export function parseNodeConfig(
  flags: RawSettings,
  file: RawSettings = {},
  memoryLimitBytes: number = Infinity,
): NodeConfig {
  for (const settings of [flags, file]) {
    if (typeof settings === "object" && settings !== null) continue;
    const problem = `${show(settings)} is not an object`;
    throw new ConfigError([{ key: "settings", problem, remedy: 'an object such as {name: "n1"}' }]);
  }
  const faults: ConfigFault[] = unknownKeys(flags, file);
  const values = parseValues({ ...file, ...flags }, faults);
  for (const key of REQUIRED) {
    const given = Object.hasOwn(flags, key) || Object.hasOwn(file, key);
    const isOptional = key === "name" && values["auto-join"] === true;
    if (!given && !isOptional) faults.push({ key, problem: MISSING, remedy: missingRemedy(key) });
  }
  faults.push(...timingFaults(values), ...startModeFaults(values));
  faults.push(...securityFaults({ ...file, ...flags }), ...etcdFaults({ ...file, ...flags }));
  if (faults.length > 0) throw new ConfigError(faults);
  return assemble(values, memoryLimitBytes);
}

function unknownKeys(flags: RawSettings, file: RawSettings): ConfigFault[] {
  return [...new Set([...Object.keys(flags), ...Object.keys(file)])]
    .filter((key) => !isSettingKey(key))
    .map((key) => {
      const meant = settingLike(key);
      return {
        key,
        problem: `is not a known setting${meant === undefined ? "" : `; write ${meant}`}`,
        remedy: meant ?? `one of ${Object.keys(SETTINGS).join(", ")}`,
      };
    });
}

function missingRemedy(key: SettingKey): string {
  const { placeholder, description } = SETTINGS[key];
  return `--${key} ${placeholder ?? ""}: ${description}`;
}

type ConsensusSettings = Pick<
  NodeConfig,
  | "tickIntervalMs"
  | "heartbeatIntervalMs"
  | "electionTimeoutMs"
  | "leaseReads"
  | "snapshotLogBytes"
  | "snapshotSendBytesPerSecond"
  | "trailingEntries"
>;

type Values = { -readonly [K in SettingKey]?: SettingValues[K] };

function parseValues(raw: RawSettings, faults: ConfigFault[]): Values {
  const values: Values = {};
  for (const key of Object.keys(raw)) {
    if (isSettingKey(key)) parseValue(key, raw[key], values, faults);
  }
  return values;
}

function parseValue(key: SettingKey, raw: unknown, values: Values, faults: ConfigFault[]): void {
  const parsed = SETTINGS[key].parse(raw);
  if (parsed.kind === "fault") {
    faults.push({ key, problem: parsed.problem, remedy: parsed.remedy });
  } else {
    Object.assign(values, { [key]: parsed.value });
  }
}

const TICK_DEFAULT_MS = 10;
const HEARTBEAT_DEFAULT_MS = 50;
const ELECTION_TIMEOUT_DEFAULT_MS = 300;

const SNAPSHOT_SEND_DEFAULT_BYTES = 64 * 1024 * 1024;

/** Requires broadcastTime << electionTimeout (Raft §5.6), and whole numbers of ticks. */
function timingFaults(values: Values): ConfigFault[] {
  const tick = values["tick-ms"] ?? TICK_DEFAULT_MS;
  const heartbeat = values["heartbeat-ms"] ?? HEARTBEAT_DEFAULT_MS;
  const election = values["election-timeout-ms"] ?? ELECTION_TIMEOUT_DEFAULT_MS;
  const faults: ConfigFault[] = [];
  for (const [key, value] of [
    ["heartbeat-ms", heartbeat],
    ["election-timeout-ms", election],
  ] as const) {
    if (value % tick !== 0) {
      faults.push({
        key,
        problem: `${value} ms is not a multiple of tick-ms (${tick} ms)`,
        remedy: `${Math.max(1, Math.round(value / tick)) * tick}, or change tick-ms`,
      });
    }
  }
  if (heartbeat * 3 > election) {
    faults.push({
      key: "election-timeout-ms",
      problem: `${election} ms is less than 3 heartbeats of ${heartbeat} ms`,
      remedy: `at least ${heartbeat * 3}, or a shorter heartbeat-ms`,
    });
  }
  return faults;
}

function assemble(values: Values, memoryLimitBytes: number): NodeConfig {
  const { "initial-cluster": initialCluster, "data-dir": directory } = values;
  const clusterId = values["cluster-id"];
  if (initialCluster === undefined || directory === undefined || clusterId === undefined) {
    throw new ConfigError([{ key: "name", problem: MISSING, remedy: "--name n1" }]);
  }
  return {
    nodeId: values.name ?? "",
    dataDirectory: resolve(directory),
    ...ownAddresses(values, initialCluster),
    ...(values["http-listen"] === undefined ? {} : { httpListen: values["http-listen"] }),
    ...etcdConfigOf(values),
    clusterId,
    initialCluster,
    bootstrap: values.bootstrap ?? false,
    join: values.join ?? false,
    ...(values["auto-join"] === true ? { autoJoin: true } : {}),
    ...(values["auto-replace-ms"] === undefined
      ? {}
      : { autoReplaceMs: values["auto-replace-ms"] }),
    ...(values["hold-upgrades"] === true ? { holdUpgrades: true } : {}),
    ...consensusSettings(values),
    storeLimits: storeLimits(values, memoryLimitBytes),
    ...securityOf(values),
    allowFaults: values["allow-faults"] ?? false,
    logLevel: values["log-level"] ?? "info",
    logFile: values["log-file"] === undefined ? null : resolve(values["log-file"]),
    logMaxBytes: values["log-max-bytes"] ?? null,
  };
}

function ownAddresses(
  { name = "", listen, advertise }: Values,
  members: readonly Member[],
): Pick<NodeConfig, "listenAddress" | "advertiseAddress"> {
  const own = name === "" ? "" : (ownAddressIn(members, name) ?? advertise ?? "");
  return { listenAddress: listen ?? own, advertiseAddress: advertise ?? own };
}

function storeLimits(values: Values, memoryLimitBytes: number): StoreLimits {
  const maxBytes = values["store-max-bytes"];
  const maxTxnOps = values["max-txn-ops"];
  return {
    ...(maxBytes === undefined ? quotaWithin(memoryLimitBytes) : { maxBytes }),
    historyRevisions: values["history-revisions"] ?? STORE_LIMITS.historyRevisions,
    historyMs: values["history-ms"] ?? STORE_LIMITS.historyMs,
    historyBytes: values["history-bytes"] ?? STORE_LIMITS.historyBytes,
    ...(maxTxnOps === undefined ? {} : { maxTxnOps }),
  };
}

function consensusSettings(values: Values): ConsensusSettings {
  return {
    tickIntervalMs: values["tick-ms"] ?? TICK_DEFAULT_MS,
    heartbeatIntervalMs: values["heartbeat-ms"] ?? HEARTBEAT_DEFAULT_MS,
    electionTimeoutMs: values["election-timeout-ms"] ?? ELECTION_TIMEOUT_DEFAULT_MS,
    leaseReads: values["lease-reads"] ?? RAFT_DEFAULTS.leaseReads,
    snapshotLogBytes: values["snapshot-log-bytes"] ?? SNAPSHOT_LOG_DEFAULT_BYTES,
    snapshotSendBytesPerSecond: values["snapshot-send-rate"] ?? SNAPSHOT_SEND_DEFAULT_BYTES,
    trailingEntries: values["trailing-entries"] ?? RAFT_DEFAULTS.trailingEntries,
  };
}
