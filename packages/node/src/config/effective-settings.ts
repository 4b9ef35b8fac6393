import { visibleText } from "@quorate/wire/text";
import { NO_HISTORY_LIMIT, DEFAULT_STORE_LIMITS } from "../kv/state/store-limits.ts";
import type { SettingSources } from "./command-line.ts";
import type { NodeConfig } from "./node-config.ts";
import { SETTINGS } from "./settings.ts";
import type { SettingValues } from "./settings.ts";

/** With `auto-join`, a node derives these settings from `initial-cluster` unless they are given. */
const DERIVED: ReadonlySet<string> = new Set(["name", "listen", "advertise"]);

/**
 * A table of every setting, with its value in `config` and its source. Nothing is redacted, because
 * no setting holds a secret.
 */
export function describeSettings(config: NodeConfig, sources: SettingSources): string {
  const values = settingValues(config);
  const rows = [
    ["SETTING", "SOURCE", "VALUE"],
    ...Object.values(SETTINGS).map(({ flag, field, default: fallback }) => {
      const text = [values[field] ?? fallback].join();
      const source = sources.get(flag) ?? defaultSource(flag, config);
      return [flag, visibleText(source), text === "" ? "-" : visibleText(text)];
    }),
  ];
  const widths = [0, 1].map((at) => Math.max(...rows.map((row) => row[at]?.length ?? 0)));
  return rows
    .map((row) => `${row.map((cell, at) => cell.padEnd(widths[at] ?? 0)).join("  ")}\n`)
    .join("");
}

function defaultSource(key: string, { storeLimits = DEFAULT_STORE_LIMITS }: NodeConfig): string {
  const isLowered =
    key === "store-max-bytes" && storeLimits.maxBytes < DEFAULT_STORE_LIMITS.maxBytes;
  if (isLowered) return "memory limit";
  return DERIVED.has(key) ? "initial-cluster" : "default";
}

function settingValues(config: NodeConfig): Partial<Record<keyof SettingValues, unknown>> {
  const { security, storeLimits = DEFAULT_STORE_LIMITS } = config;
  return {
    ...config,
    ...storeLimits,
    ...security,
    ...security?.source,
    clusterKey: security?.source.kind === "clusterKey" ? security.source.path : "",
    initialCluster: config.initialCluster.map(({ id, address }) => `${id}=${address}`),
    historyBytes: storeLimits.historyBytes < NO_HISTORY_LIMIT ? storeLimits.historyBytes : "",
  };
}
