import { ConfigError, type ConfigFault } from "../config/config-error.ts";
import { show } from "../config/parsed.ts";
import { normalizeName, findSimilarSetting } from "../config/settings.ts";

type Fields = Readonly<Record<string, unknown>>;

/** Maps each option to the names that users may mistakenly write for it, separated by spaces. */
type MistakenNames = Readonly<Record<string, string>>;

const SHARED_MISTAKEN_NAMES: MistakenNames = {
  application: "stateMachine fsm",
  settings: "setting",
  onFailure: "onError onFail",
  restoreFrom: "restore restoreFile fromBackup",
};

const NODE_MISTAKEN_NAMES: MistakenNames = {
  ...SHARED_MISTAKEN_NAMES,
  id: "name nodeId nodeName",
  members: "peers nodes initialCluster endpoints",
  dataDirectory: "dataDir dataPath dir directory",
  clusterId: "clusterName initialClusterToken",
  bootstrap: "",
  join: "joining retryJoin",
  credentials: "",
  httpListen: "",
  etcdListen: "etcdApi listenClientUrls",
};

const CLUSTER_MISTAKEN_NAMES: MistakenNames = {
  ...SHARED_MISTAKEN_NAMES,
  size: "nodes nodeCount count members replicas clusterSize",
  secure: "",
  daemons: "",
  etcd: "etcdApi etcdListen",
};

/**
 * Passing a setting as a top-level option, instead of under `settings`, is normally an error. For
 * the settings in this set it is only a warning. The calling program may pass in its whole
 * configuration object, where these names can refer to the program's own log, server or app.
 */
const WARN_ONLY_SETTINGS: ReadonlySet<string> = new Set(["log-level", "log-file", "listen", "app"]);

/** Settings that `startCluster` chooses itself for each node. */
const SETTINGS_CHOSEN_BY_START_CLUSTER = ["name", "data-dir", "initial-cluster"];

/**
 * Validates the options of `startNode`.
 * @throws ConfigError for an invalid option, or for a property that looks like an option but would
 * be ignored.
 */
export function checkNodeOptions(options: unknown): void {
  const fields = requireObject(options);
  const faults = checkForIgnoredOptions(fields, NODE_MISTAKEN_NAMES);
  const clusterId = settingsOf(fields)["cluster-id"] ?? "quorate";
  if (fields["clusterId"] === undefined && clusterId !== "quorate") {
    const problem = "has no effect in settings; use the option clusterId";
    faults.push({ key: "cluster-id", problem, remedy: `{ clusterId: ${show(clusterId)} }` });
  }
  if (fields["onFailure"] !== undefined && typeof fields["onFailure"] !== "function") {
    faults.push({ key: "onFailure", problem: "is not a function", remedy: "(error) => {…}" });
  }
  // Reject only `etcd: true`. Any other value may be the program's own settings for an etcd client.
  if (fields["etcd"] === true && fields["etcdListen"] === undefined) {
    faults.push({
      key: "etcd",
      problem: "is not an option; write etcdListen",
      remedy: "etcdListen: 2379",
    });
  }
  if (fields["application"] !== undefined && settingsOf(fields)["app"] !== undefined) {
    const problem = "cannot be set together with the option application";
    faults.push({ key: "app", problem, remedy: "leave out one of them" });
  }
  faults.push(...checkRestoreFrom(fields));
  if (faults.length > 0) throw new ConfigError(faults);
}

/**
 * Validates the options of `startCluster`.
 * @throws ConfigError for an invalid option, or for a property that looks like an option but would
 * be ignored.
 */
export function checkClusterOptions(options: unknown): void {
  const fields = requireObject(options);
  const faults = checkForIgnoredOptions(fields, CLUSTER_MISTAKEN_NAMES);
  const size = fields["size"] ?? 3;
  if (!Number.isInteger(Number(size))) {
    faults.push({
      key: "size",
      problem: `${show(size)} is not a whole number`,
      remedy: "1, 3 or 5",
    });
  }
  if (typeof (fields["etcd"] ?? false) !== "boolean") {
    const problem = `${show(fields["etcd"])} is neither true nor false`;
    faults.push({ key: "etcd", problem, remedy: "true; the ports are in etcdEndpoints" });
  }
  if (fields["daemons"] === true && fields["application"] !== undefined) {
    const remedy = 'settings: { app: "./my-application.js" }';
    const problem = `runs only in nodes inside this process; give daemons a module with ${remedy}`;
    faults.push({ key: "application", problem, remedy });
  }
  const givenNames = [...Object.keys(fields), ...Object.keys(settingsOf(fields))];
  for (const key of givenNames.filter((name) => isChosenByStartCluster(name, fields))) {
    const problem = "has no effect, because startCluster chooses names, ports and directories";
    faults.push({ key, problem, remedy: "startNode, which takes all three" });
  }
  if (faults.length > 0) throw new ConfigError(faults);
}

function checkRestoreFrom(fields: Fields): ConfigFault[] {
  const path = fields["restoreFrom"];
  if (path === undefined) return [];
  if (typeof path !== "string" || path === "") {
    return [
      { key: "restoreFrom", problem: `${show(path)} is not a path`, remedy: "a backup file" },
    ];
  }
  return ["bootstrap", "join"]
    .filter((key) => (fields[key] ?? settingsOf(fields)[key]) === true)
    .map((key) => ({
      key,
      problem: "cannot be set together with restoreFrom",
      remedy: `leave out ${key}`,
    }));
}

function isChosenByStartCluster(name: string, fields: Fields): boolean {
  if (Object.hasOwn(settingsOf(fields), name)) {
    return SETTINGS_CHOSEN_BY_START_CLUSTER.includes(name);
  }
  return ["datadir", "datadirectory", "baseport", "ports"].includes(normalizeName(name));
}

function requireObject(options: unknown): Fields {
  if (typeof options === "object" && options !== null && !Array.isArray(options)) {
    return options as Fields;
  }
  const problem = `${show(options)} is not an object`;
  throw new ConfigError([{ key: "options", problem, remedy: "an object with named options" }]);
}

function settingsOf(fields: Fields): Fields {
  return Object(fields["settings"]) as Fields;
}

/**
 * Finds properties that resemble an option or a setting but would be ignored. Such a property is
 * tolerated if the real option or setting is given too.
 */
function checkForIgnoredOptions(
  fields: Fields,
  mistakenNamesByOption: MistakenNames,
): ConfigFault[] {
  return Object.keys(fields).flatMap((key) => {
    if (Object.hasOwn(mistakenNamesByOption, key) || (fields[key] ?? null) === null) return [];
    const option = findSimilarOption(key, mistakenNamesByOption);
    if (option !== undefined) {
      const problem = `is not an option; write ${option}`;
      return fields[option] === undefined ? [{ key, problem, remedy: option }] : [];
    }
    const setting = findSimilarSetting(key);
    if (setting === undefined || SETTINGS_CHOSEN_BY_START_CLUSTER.includes(setting)) return [];
    if (Object.hasOwn(settingsOf(fields), setting)) return [];
    if (setting === "app" && typeof fields[key] !== "string") return [];
    const remedy = `settings: { "${setting}": ${show(fields[key])} }`;
    const problem = `is not an option; write ${remedy}`;
    if (!WARN_ONLY_SETTINGS.has(setting)) return [{ key, problem, remedy }];
    process.emitWarning(`${key} ${problem} if it is meant for Quorate`);
    return [];
  });
}

function findSimilarOption(key: string, mistakenNamesByOption: MistakenNames): string | undefined {
  const isLike = (name: string): boolean =>
    name !== "" && normalizeName(name) === normalizeName(key);
  return Object.entries(mistakenNamesByOption).find(([option, mistakenNames]) =>
    [option, ...mistakenNames.split(" ")].some(isLike),
  )?.[0];
}
