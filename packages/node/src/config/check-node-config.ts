import { STORE_LIMITS } from "../kv/state/store-limits.ts";
import { ConfigError } from "./config-error.ts";
import type { ConfigFault } from "./config-error.ts";
import { show } from "./parsed.ts";
import { isSecurityConfig } from "./security-config.ts";
import type { NodeConfig } from "./settings.ts";
import { SETTINGS } from "./settings.ts";
import type { Check } from "./value-types.ts";
import { WHOLE } from "./value-types.ts";

const FOUND_AT_START = ["nodeId", "listenAddress", "advertiseAddress"];

function isLimits(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return false;
  return Object.keys(STORE_LIMITS).every((name) => WHOLE[0](Reflect.get(value, name)));
}

function orAbsent([isValid, expected]: Check): Check {
  return [(value) => value === undefined || isValid(value), expected];
}

function orNull([isValid, expected]: Check): Check {
  return [(value) => value === null || isValid(value), `${expected}, or null`];
}

const GROUP_CHECKS: [string, Check][] = [
  ["storeLimits", orAbsent([isLimits, "an object of numbers"])],
  ["security", orAbsent([isSecurityConfig, "what parseNodeConfig makes of the TLS settings"])],
];

/** By field, in the order of a parsed configuration, which has both groups at the store's settings. */
const CHECKS = new Map(
  Object.values(SETTINGS).flatMap(({ field, group, presence, check, default: value }) => {
    if (group === "storeLimits") return GROUP_CHECKS;
    if (group === "security" || check === undefined) return [];
    const given = value === null ? orNull(check) : check;
    return [[field, presence === "required" ? given : orAbsent(given)]];
  }),
);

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
  for (const [key, [isValid, expected]] of CHECKS) {
    const value = config[key as keyof NodeConfig];
    if (isValid(value)) continue;
    if (value === "" && config.autoJoin === true && FOUND_AT_START.includes(key)) continue;
    faults.push({ key, problem: `${show(value)} is not a valid value`, remedy: expected });
  }
  if (faults.length > 0) throw new ConfigError(faults);
}
