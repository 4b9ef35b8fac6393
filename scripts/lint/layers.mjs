/**
 * The layers of each package's source, lowest first, and the lint rule that enforces them. A folder
 * may import only the folders before it. Files outside any folder are entry points, and come last.
 * docs/internals/architecture.md has the same lists, which `npm run verify` compares.
 */
import { dirname, join } from "node:path";

export const LAYERS = {
  wire: {
    formats: ["protocol", "text", "random", "trace", "files", "backup"],
    connections: ["net", "pki", "etcd"],
    procedures: ["founding", "recovery"],
  },
  client: {
    values: ["runtime", "arguments", "values"],
    connections: ["security", "connection"],
    requests: ["store", "admin", "backup"],
    recipes: ["locks", "namespace", "recipes", "revert", "application"],
  },
  checker: {
    input: ["format", "model", "report"],
    algorithms: ["search", "checks"],
  },
  node: {
    core: ["raft", "ports"],
    state: ["budget", "kv", "handlers", "storage", "transport", "trace", "driver"],
    member: ["config", "reports", "faults", "security", "membership"],
    service: ["service", "maintenance", "recovery", "archive"],
    "front ends": ["monitoring", "api", "founding"],
    programs: ["server", "embedding", "inspection", "lab", "cli-jobs"],
  },
  cli: {
    terminal: ["shell", "output", "input", "process"],
    nodes: ["connection", "local-cluster", "cluster", "target"],
    data: ["keys", "transfer", "access", "cluster-key", "archive", "restore", "recovery"],
    tools: ["deploy", "why", "verify", "bench", "completion", "test-cluster"],
    views: ["dash-state", "playback", "dash", "recording", "lab"],
    commands: ["commands"],
  },
};

/** The same rule holds inside these folders of `node`. */
export const INNER_LAYERS = {
  kv: [
    "primitives",
    "encoding",
    "commands",
    "memory",
    "mvcc",
    "access",
    "state",
    "transaction",
    "snapshot",
    "machine",
    "application",
  ],
  handlers: ["messages", "object-state", "timers", "calls", "side-thread", "child", "parent"],
  storage: ["failures", "contracts", "snapshot", "log", "directory", "thread"],
};

/** Lowest first. A package's source may import only the packages before it. */
const PACKAGES = Object.keys(LAYERS);

const SOURCE = /^.*\/packages\/(\w+)\/src\/(?:([^/]+)\/)?(?:([^/]+)\/)?/u;

function packageViolationOf(name, specifier) {
  const [scope, target] = specifier.split("/");
  if (scope !== "@quorate") return null;
  const below = PACKAGES.slice(0, PACKAGES.indexOf(name));
  return below.includes(target)
    ? null
    : `${name} must not import ${specifier}, which is not below it.`;
}

function violationOf(file, specifier) {
  const [, name = "", folder, subfolder] = SOURCE.exec(file) ?? [];
  if (!Object.hasOwn(LAYERS, name)) return null;
  if (!specifier.startsWith(".")) return packageViolationOf(name, specifier);
  const [, targetName, target, subtarget] = SOURCE.exec(join(dirname(file), specifier)) ?? [];
  if (targetName !== name) return "Import another package by its name.";
  return name === "node" && folder === target && Object.hasOwn(INNER_LAYERS, folder)
    ? orderViolationOf(INNER_LAYERS[folder], subfolder, subtarget)
    : orderViolationOf(Object.values(LAYERS[name]).flat(), folder, target);
}

function orderViolationOf(order, folder, target) {
  if (folder === undefined) return null;
  const unlisted = [folder, target].find((one) => one !== undefined && !order.includes(one));
  if (unlisted !== undefined) return `Add ${unlisted}/ to a layer in scripts/lint/layers.mjs.`;
  if (target !== undefined && order.indexOf(target) <= order.indexOf(folder)) return null;
  const imported = target === undefined ? "a file outside the folders" : `${target}/`;
  return `${folder}/ must not import ${imported}, which is above it: see scripts/lint/layers.mjs.`;
}

export const layers = {
  create(context) {
    const check = ({ source }) => {
      if (typeof source?.value !== "string") return;
      const message = violationOf(context.filename, source.value);
      if (message !== null) context.report({ node: source, message });
    };
    return {
      ExportAllDeclaration: check,
      ExportNamedDeclaration: check,
      ImportDeclaration: check,
      ImportExpression: check,
      TSImportType: check,
    };
  },
};
