import { LIMITS } from "@quorate/wire";
import { visibleText } from "@quorate/wire/text";
import { NO_HISTORY_LIMIT, STORE_LIMITS } from "../kv/store-limits.ts";
import { AUTO_REPLACE_DEFAULT_MS } from "./node-config.ts";
import type { SettingSources } from "./command-line.ts";
import type { NodeConfig } from "./node-config.ts";
import type { SecurityValues, TlsSource } from "./security-config.ts";
import type { SettingKey } from "./settings.ts";

type Shown = string | number | boolean | null | undefined;

/** The settings that `auto-join` lets a node find out. */
const DERIVED: ReadonlySet<string> = new Set(["name", "listen", "advertise"]);

/** A table of every setting, with its value in `config` and its source. No setting is a secret. */
export function describeSettings(config: NodeConfig, sources: SettingSources): string {
  const rows = [
    ["SETTING", "SOURCE", "VALUE"],
    ...Object.entries(valuesOf(config)).map(([key, value]) => [
      key,
      visibleText(sources.get(key) ?? defaultSource(key, config)),
      (value ?? "") === "" ? "-" : visibleText(String(value)),
    ]),
  ];
  const widths = [0, 1].map((at) => Math.max(...rows.map((row) => row[at]?.length ?? 0)));
  return rows
    .map((row) => `${row.map((cell, at) => cell.padEnd(widths[at] ?? 0)).join("  ")}\n`)
    .join("");
}

function defaultSource(key: string, { storeLimits = STORE_LIMITS }: NodeConfig): string {
  const isLowered = key === "store-max-bytes" && storeLimits.maxBytes < STORE_LIMITS.maxBytes;
  if (isLowered) return "memory limit";
  return DERIVED.has(key) ? "initial-cluster" : "default";
}

function valuesOf(config: NodeConfig): Record<SettingKey, Shown> {
  const { security, storeLimits = STORE_LIMITS } = config;
  return {
    name: config.nodeId,
    "data-dir": config.dataDirectory,
    listen: config.listenAddress,
    advertise: config.advertiseAddress,
    "http-listen": config.httpListen,
    "etcd-listen": config.etcdListen,
    "etcd-advertise": config.etcdAdvertise,
    "cluster-id": config.clusterId,
    "initial-cluster": config.initialCluster.map(({ id, address }) => `${id}=${address}`).join(),
    bootstrap: config.bootstrap,
    join: config.join,
    "auto-join": config.autoJoin ?? false,
    "auto-replace-ms": config.autoReplaceMs ?? AUTO_REPLACE_DEFAULT_MS,
    "hold-upgrades": config.holdUpgrades ?? false,
    ...tlsValues(security?.source),
    secure: security?.isSecure ?? false,
    "tick-ms": config.tickIntervalMs,
    "heartbeat-ms": config.heartbeatIntervalMs,
    "election-timeout-ms": config.electionTimeoutMs,
    "lease-reads": config.leaseReads,
    "snapshot-log-bytes": config.snapshotLogBytes,
    "snapshot-send-rate": config.snapshotSendBytesPerSecond,
    "trailing-entries": config.trailingEntries,
    "store-max-bytes": storeLimits.maxBytes,
    "history-revisions": storeLimits.historyRevisions,
    "history-ms": storeLimits.historyMs,
    "history-bytes": storeLimits.historyBytes < NO_HISTORY_LIMIT ? storeLimits.historyBytes : null,
    "max-txn-ops": storeLimits.maxTxnOps ?? LIMITS.transactionOperations.value,
    "allow-faults": config.allowFaults,
    "log-level": config.logLevel,
    "log-file": config.logFile,
    "log-max-bytes": config.logMaxBytes,
  };
}

function tlsValues(
  source: TlsSource | undefined,
): Record<Exclude<keyof SecurityValues, "secure">, Shown> {
  const own = source?.kind === "clusterKey" ? source : null;
  const external = source?.kind === "external" ? source : null;
  return {
    "cluster-key": own?.path,
    "tls-names": own?.names.join(),
    "tls-cert": external?.cert,
    "tls-key": external?.key,
    "tls-ca": external?.ca,
    "tls-crl": external?.crl,
  };
}
