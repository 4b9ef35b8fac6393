import { parseArgs } from "node:util";
import type { ConfigFault } from "./config-error.ts";
import { ConfigError } from "./config-error.ts";
import type { NodeConfig, RawSettings } from "./node-config.ts";
import { MISSING, parseNodeConfig } from "./node-config.ts";
import { readConfigFile } from "./read-config-file.ts";
import { SETTINGS } from "./settings.ts";

/** The daemon's parsed command line. */
export type CommandLine =
  | { readonly kind: "help" | "version" }
  | { readonly kind: "run"; readonly config: NodeConfig };

const OPTIONS = {
  config: { type: "string" },
  help: { type: "boolean", short: "h" },
  version: { type: "boolean" },
  ...Object.fromEntries(
    Object.entries(SETTINGS).map(([key, { placeholder }]) => [
      key,
      { type: placeholder === null ? ("boolean" as const) : ("string" as const) },
    ]),
  ),
} as const;

/**
 * Reads the daemon's arguments and the configuration file that they name.
 *
 * @throws ConfigError that lists every error in both.
 */
export function readCommandLine(args: readonly string[]): CommandLine {
  const { values, positionals } = parseArgs({
    args: [...args],
    options: OPTIONS,
    // Unknown flags and missing values are reported later, together with all other errors.
    strict: false,
    allowPositionals: true,
  });
  const { config: path, help, version, ...flags } = values as RawSettings;
  if (help === true) return { kind: "help" };
  if (version === true) return { kind: "version" };
  const faults: ConfigFault[] = positionals.map((argument) => ({
    key: argument,
    problem: "is not a flag",
    remedy: "flags start with --; see quorated --help",
  }));
  const { settings, fault } =
    path === undefined ? { settings: {}, fault: null } : readConfigFile(path);
  if (fault === null) {
    return { kind: "run", config: parseWith(faults, () => parseNodeConfig(flags, settings)) };
  }
  // Settings that seem to be missing may be in the unreadable file.
  const others = faultsOf(flags).filter(({ problem }) => problem !== MISSING);
  throw new ConfigError([...faults, fault, ...others]);
}

function parseWith(faults: readonly ConfigFault[], parse: () => NodeConfig): NodeConfig {
  let config: NodeConfig;
  try {
    config = parse();
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    throw new ConfigError([...faults, ...error.faults]);
  }
  if (faults.length > 0) throw new ConfigError(faults);
  return config;
}

function faultsOf(flags: RawSettings): readonly ConfigFault[] {
  try {
    parseNodeConfig(flags);
    return [];
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    return error.faults;
  }
}
