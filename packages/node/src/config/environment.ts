import type { ConfigFault } from "./config-error.ts";
import type { RawSettings } from "./node-config.ts";
import { findSimilarSetting, SETTINGS, findSetting } from "./settings.ts";

export type Environment = Readonly<Record<string, string | undefined>>;

const PREFIX = "QUORATED_";
/** The variable for `--hold-upgrades`. Deployments have it under this name, without the `D`. */
const HOLD_UPGRADES_VARIABLE = "QUORATE_HOLD_UPGRADES";
const BOOLEAN_BY_TEXT = new Map([
  ["true", true],
  ["1", true],
  ["false", false],
  ["0", false],
]);

/**
 * Matches the variables that Kubernetes sets in every pod for each service, such as
 * `NAME_SERVICE_HOST` and `NAME_PORT`.
 */
const KUBERNETES_SERVICE_VARIABLE =
  /^(?<service>.+?)_(?:SERVICE_(?:HOST|PORT(?:_.+)?)|PORT(?:_\d+_[A-Z_]+)?)$/u;

/**
 * The name of the environment variable for a setting. `key` may also be `config`, the path of the
 * configuration file.
 */
export function variableName(key: string): string {
  if (key === "hold-upgrades") return HOLD_UPGRADES_VARIABLE;
  return PREFIX + key.toUpperCase().replaceAll("-", "_");
}

/**
 * Reads the `QUORATED_*` variables as settings, including `config`. A blank variable counts as not
 * set. An unknown variable is reported as an error in `faults`: otherwise a typo in
 * `QUORATED_SECURE`, for example, would be ignored silently.
 */
export function readEnvironment(environment: Environment): {
  readonly settings: RawSettings;
  readonly faults: readonly ConfigFault[];
} {
  const settings: Record<string, unknown> = {};
  const faults: ConfigFault[] = [];
  for (const [variable, text = ""] of Object.entries(environment)) {
    const isQuorateVariable = variable.startsWith(PREFIX) || variable === HOLD_UPGRADES_VARIABLE;
    if (!isQuorateVariable || text.trim() === "") continue;
    const key = variable
      .slice(variable.indexOf("_") + 1)
      .toLowerCase()
      .replaceAll("_", "-");
    if (variableName(key) === variable && (key === "config" || findSetting(key) !== undefined)) {
      const isBooleanSetting = findSetting(key)?.placeholder === null;
      settings[key] = isBooleanSetting
        ? (BOOLEAN_BY_TEXT.get(text.trim().toLowerCase()) ?? text)
        : text;
    } else if (!isKubernetesServiceVariable(variable, environment)) {
      faults.push(unknownVariableFault(variable, key));
    }
  }
  return { settings, faults };
}

function isKubernetesServiceVariable(variable: string, environment: Environment): boolean {
  const service = KUBERNETES_SERVICE_VARIABLE.exec(variable)?.groups?.["service"];
  return service !== undefined && environment[`${service}_SERVICE_HOST`] !== undefined;
}

function unknownVariableFault(variable: string, key: string): ConfigFault {
  const suggestion = key.startsWith("config")
    ? "config"
    : (findSimilarSetting(key) ?? findMistypedSetting(key));
  return {
    key: variable,
    problem: `is not a known setting${suggestion === undefined ? "" : `; write ${variableName(suggestion)}`}`,
    remedy:
      suggestion === undefined
        ? "unset it; quorated --help lists the settings"
        : variableName(suggestion),
  };
}

/**
 * Finds a setting that `key` may be a typo of: the two are the same except for at most two adjacent
 * letters.
 */
function findMistypedSetting(key: string): string | undefined {
  return Object.keys(SETTINGS).find((setting) => {
    const minLength = Math.min(key.length, setting.length);
    let matchingLetters = 0;
    while (matchingLetters < minLength && key[matchingLetters] === setting[matchingLetters]) {
      matchingLetters += 1;
    }
    for (
      let offsetFromEnd = 1;
      matchingLetters < minLength && key.at(-offsetFromEnd) === setting.at(-offsetFromEnd);
      offsetFromEnd += 1
    ) {
      matchingLetters += 1;
    }
    return Math.max(key.length, setting.length) - matchingLetters <= 2;
  });
}
