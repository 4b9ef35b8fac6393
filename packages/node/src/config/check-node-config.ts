import { STORE_LIMITS } from "../kv/store-limits.ts";
import { isIdentifier } from "@quorate/wire";
import { parseAddress } from "@quorate/wire/net";

import type { ConfigFault } from "./config-error.ts";
import { ConfigError } from "./config-error.ts";
import { parseEtcdAdvertise } from "./etcd-config.ts";
import type { NodeConfig } from "./node-config.ts";
import { show } from "./parsed.ts";
import { isSecurityConfig } from "./security-config.ts";
import { LOG_LEVELS, portOrAddress } from "./settings.ts";

type Check = readonly [isValid: (value: unknown) => boolean, expected: string];

const NAME: Check = [(value) => typeof value === "string" && isIdentifier(value), "a name like n1"];
const ADDRESS: Check = [
  (value) => typeof value === "string" && parseAddress(value) !== null,
  "host:port",
];
const PORT_OR_ADDRESS: Check = [
  (value) =>
    typeof value === "string" && value === value.trim() && portOrAddress(value).kind === "value",
  "host:port, or a port as a string",
];
const FLAG: Check = [(value) => typeof value === "boolean", "true or false"];
/** Fractions are allowed, and Infinity means no limit. */
const SIZE: Check = [(value) => typeof value === "number" && value > 0, "a number above 0"];
const PATH: Check = [(value) => typeof value === "string" && value !== "", "a path"];
const COUNT: Check = [
  (value) => Number.isSafeInteger(value) && Number(value) > 0,
  "a whole number above 0",
];

function isLimits(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return false;
  const limits = value as Readonly<Record<string, unknown>>;
  return Object.keys(STORE_LIMITS).every((name) => COUNT[0](limits[name]) || limits[name] === 0);
}

/** For fields that untyped callers have always been able to omit. */
function orAbsent([isValid, expected]: Check): Check {
  return [(value) => value === undefined || isValid(value), expected];
}

/**
 * One check per field, enforced by the compiler. Only `parseNodeConfig` checks ranges: programs may
 * exceed them.
 */
const CHECKS: Readonly<Record<keyof NodeConfig, Check>> = {
  nodeId: NAME,
  dataDirectory: PATH,
  listenAddress: ADDRESS,
  advertiseAddress: ADDRESS,
  httpListen: orAbsent(PORT_OR_ADDRESS),
  etcdListen: orAbsent(PORT_OR_ADDRESS),
  etcdAdvertise: orAbsent([
    (value) => {
      const parsed = parseEtcdAdvertise(value);
      return parsed.kind === "value" && parsed.value === value;
    },
    "host:port, or a URL without a path",
  ]),
  clusterId: NAME,
  initialCluster: [isMemberList, "a list of {id, address}"],
  bootstrap: orAbsent(FLAG),
  join: orAbsent(FLAG),
  autoJoin: orAbsent(FLAG),
  autoReplaceMs: orAbsent([(value) => value === 0 || COUNT[0](value), "a whole number"]),
  holdUpgrades: orAbsent(FLAG),
  tickIntervalMs: COUNT,
  heartbeatIntervalMs: COUNT,
  electionTimeoutMs: COUNT,
  leaseReads: orAbsent(FLAG),
  snapshotLogBytes: SIZE,
  snapshotSendBytesPerSecond: SIZE,
  trailingEntries: [(value) => Number.isSafeInteger(value) && Number(value) >= 0, "a whole number"],
  storeLimits: orAbsent([isLimits, "an object of numbers"]),
  security: orAbsent([isSecurityConfig, "what parseNodeConfig makes of the TLS settings"]),
  allowFaults: FLAG,
  logLevel: orAbsent([
    (value) => LOG_LEVELS.some((level) => level === value),
    LOG_LEVELS.join(", "),
  ]),
  logFile: orAbsent([(value) => value === null || PATH[0](value), "a path, or null"]),
  logMaxBytes: [(value) => (value ?? null) === null || COUNT[0](value), `${COUNT[1]}, or null`],
};

const FOUND_AT_START: ReadonlySet<string> = new Set([
  "nodeId",
  "listenAddress",
  "advertiseAddress",
]);

/**
 * Validates a configuration that a program built itself, before any directory is touched.
 *
 * @throws ConfigError that lists every field that is missing or has the wrong type.
 */
export function checkNodeConfig(config: NodeConfig): void {
  if (typeof config !== "object" || config === null) {
    throw new ConfigError([
      {
        key: "config",
        problem: `${show(config)} is not an object`,
        remedy: "pass the result of parseNodeConfig",
      },
    ]);
  }
  const faults: ConfigFault[] = [];
  for (const [key, [isValid, expected]] of Object.entries(CHECKS)) {
    const value = config[key as keyof NodeConfig];
    if (isValid(value)) continue;
    if (value === "" && config.autoJoin === true && FOUND_AT_START.has(key)) continue;
    faults.push({ key, problem: `${show(value)} is not a valid value`, remedy: expected });
  }
  if (faults.length > 0) throw new ConfigError(faults);
}

function isMemberList(value: unknown): boolean {
  return (
    Array.isArray(value) &&
    value.every((member: unknown) => {
      if (typeof member !== "object" || member === null) return false;
      const { id, address } = member as Readonly<Record<string, unknown>>;
      return NAME[0](id) && ADDRESS[0](address);
    })
  );
}
