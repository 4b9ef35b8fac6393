// The entry point on a bare machine. This is the only script that must run on an old Node (20 or
// newer), so it is plain JavaScript without dependencies. It installs what is missing, builds what
// changed, and hands over to the pinned Node in node_modules.
import { spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { readFile, rm, symlink, writeFile } from "node:fs/promises";
import { constants } from "node:os";
import { dirname, delimiter, join } from "node:path";
import { fileURLToPath } from "node:url";
import { takeLock } from "./build-lock.mjs";

const ROOT = dirname(dirname(fileURLToPath(import.meta.url)));
const MODULES = join(ROOT, "node_modules");
const BIN = join(MODULES, ".bin");
const NODE = join(BIN, "node");
const LOCK = join(ROOT, ".quorate", "bootstrap.lock");
const STAMP = join(MODULES, ".quorate-installed");
const NODE_MAJOR_MIN = 20;
const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"];
const SOURCE = "--conditions=@quorate/source";
const TSC = join(MODULES, "typescript", "bin", "tsc");
const PROGRAMS = ["quorate", "quorated"];
const PROJECTS = ["wire", "client", "checker", "node", "cli", "sim"].map(
  (name) => `packages/${name}`,
);

const HELP = `Usage: npm start | npm test | npm run build | verify | fix [-- arguments]
   or: npm run simulate | fuzz | chaos | mutants | prove | bench [-- arguments]
   or: node scripts/bootstrap.mjs <step> [arguments]

Installs what is missing (pnpm and Node come from the npm registry), builds what changed, then:

  start      starts a local cluster of three nodes; on a terminal, opens the dashboard.
             Arguments go to \`quorate up\`: npm start -- -n 5
  test       runs every test. To run only some, see npm test -- --help
  build      only installs and builds
  verify     checks format, lint, types, the core's isolation, dead code and documents
  fix        formats, applies lint's automatic fixes, and regenerates the generated pages
  simulate   runs the simulator: npm run simulate -- --seed 42
  fuzz       feeds corrupted input to every decoder: npm run fuzz -- --minutes 5
  chaos      injects faults into a cluster of real processes: npm run chaos -- --minutes 5
  mutants    plants one bug at a time, and reports which test catches it
  prove      runs all of these proofs, in full or in part: npm run prove -- --help
  bench      benchmarks a cluster against other systems: npm run bench -- --help
`;

/** An error that an operator can act on: printed as what / why / try. */
class StepError extends Error {
  constructor(what, why, remedy) {
    super(what);
    this.why = why;
    this.remedy = remedy;
  }
}

function progress(text) {
  process.stderr.write(`${text}\n`);
}

function seconds(sinceMs) {
  return `${((performance.now() - sinceMs) / 1000).toFixed(1)} s`;
}

/** The environment of every step: the pinned Node comes first, wherever a step asks for `node`. */
function environment() {
  return { ...process.env, PATH: `${BIN}${delimiter}${process.env.PATH ?? ""}` };
}

/** The running child process, and whether it handles signals itself. */
let child = null;
let childDecides = false;
let releaseLock = () => {};

/**
 * Forwards a signal to the child. A handler is needed in any case: PID 1 of a container has no
 * default signal actions, so it could not be stopped.
 */
function onSignal(signal) {
  // A Ctrl-C reaches the whole foreground group.
  if (signal !== "SIGINT" || !childDecides) child?.kill(signal);
  if (childDecides) return;
  releaseLock();
  process.exit(128 + constants.signals[signal]);
}

function track(started, decides) {
  child = started;
  childDecides = decides;
  started.on("exit", () => {
    child = null;
    childDecides = false;
  });
  return started;
}

/** Runs a program with this terminal as its own; resolves to its exit code. */
function run(program, args) {
  return new Promise((resolve, reject) => {
    const options = { cwd: ROOT, env: environment(), stdio: "inherit" };
    const started = track(spawn(program, args, options), true);
    started.on("error", reject);
    started.on("exit", (code, signal) => resolve(code ?? 128 + constants.signals[signal]));
  });
}

/** Runs a program quietly; resolves to its exit code and everything that it printed. */
function capture(program, args) {
  return new Promise((resolve, reject) => {
    const options = { cwd: ROOT, env: environment(), stdio: ["ignore", "pipe", "pipe"] };
    const started = track(spawn(program, args, options), false);
    const chunks = [];
    started.stdout.on("data", (chunk) => chunks.push(chunk));
    started.stderr.on("data", (chunk) => chunks.push(chunk));
    started.on("error", reject);
    started.on("close", (code) => resolve({ code, text: Buffer.concat(chunks).toString().trim() }));
  });
}

/** Runs `action` while no other process installs or builds in this work tree. */
async function exclusively(action) {
  releaseLock = await takeLock(LOCK, () => {
    progress("Waiting for another run to finish installing and building…");
  });
  try {
    return await action();
  } finally {
    releaseLock();
  }
}

/** A hash of everything that the installation depends on. */
async function fingerprint() {
  const hash = createHash("sha256").update(`${process.platform} ${process.arch}`);
  const manifests = ["", "scripts", "packages/testkit", ...PROJECTS].map((folder) =>
    join(folder, "package.json"),
  );
  for (const file of ["pnpm-lock.yaml", "pnpm-workspace.yaml", ...manifests]) {
    hash.update(file).update(await readFile(join(ROOT, file)));
  }
  return hash.digest("hex");
}

async function isInstalled(wanted) {
  const stamp = await readFile(STAMP, "utf8").catch(() => null);
  const programs = PROGRAMS.map((name) => join(BIN, name));
  const projects = PROJECTS.map((project) => join(ROOT, project, "node_modules"));
  const needed = [NODE, TSC, ...programs, ...projects];
  return stamp === wanted && needed.every((path) => existsSync(path));
}

async function install() {
  const wanted = await fingerprint();
  if (await isInstalled(wanted)) return;
  const began = performance.now();
  progress("Installing dependencies (about ten seconds the first time)…");
  const { packageManager } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));
  const command = ["-y", packageManager, "install", "--frozen-lockfile", "--ignore-scripts"];
  const { code, text } = await capture("npx", command).catch((error) => {
    throw new StepError("could not start npx", error.message, "install npm, then try again");
  });
  if (code !== 0) {
    const tail = text.split("\n").slice(-12).join("\n        ");
    const again = `npx ${command.join(" ")}`;
    throw new StepError(
      "could not install the dependencies",
      tail,
      `${again}   (shows the full output)`,
    );
  }
  await linkNode();
  await linkPrograms();
  await writeFile(STAMP, wanted);
  progress(`Installed in ${seconds(began)}.`);
}

/** Makes `npx quorate` run the same program in a clone as in an installed package. */
async function linkPrograms() {
  for (const name of PROGRAMS) await link(`../../bin/${name}.js`, join(BIN, name));
}

/**
 * The pinned Node is a dependency of the scripts, because one of the root would be installed into
 * every user's project. These links put it where the steps and the programs in bin/ look for it.
 */
async function linkNode() {
  const { optionalDependencies } = JSON.parse(readFileSync(join(ROOT, "scripts/package.json")));
  const name = Object.keys(optionalDependencies).find((candidate) =>
    existsSync(join(ROOT, "scripts/node_modules", candidate, "bin/node")),
  );
  if (name === undefined) {
    const why = `none was installed for ${process.platform}-${process.arch}`;
    throw new StepError("the pinned Node is missing", why, "use Linux or macOS, on x64 or arm64");
  }
  await link(`../scripts/node_modules/${name}`, join(MODULES, name));
  await link(`../${name}/bin/node`, NODE);
}

async function link(target, path) {
  await rm(path, { force: true });
  await symlink(target, path);
}

/** Whether something was compiled or installed since the programs were bundled. */
function isBundleOld() {
  const changedAt = (path) => statSync(join(ROOT, path), { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const bundledAt = Math.min(
    changedAt("dist/quorate.js"),
    changedAt("packages/client/dist/client.js"),
  );
  const compiled = [...PROJECTS, "packages/node/dist/raft", "packages/wire/dist/etcd"].map(
    (p) => `${p}/tsconfig.tsbuildinfo`,
  );
  return [
    "node_modules/.quorate-installed",
    "scripts/bundle.ts",
    ...readdirSync(join(ROOT, "scripts/bundle")).map((name) => `scripts/bundle/${name}`),
    ...compiled,
  ].some((path) => changedAt(path) > bundledAt);
}

/** Brings every dist/ up to date; the compiler itself knows what changed. */
async function build() {
  const began = performance.now();
  const isFirst = !existsSync(join(ROOT, "packages/cli/dist"));
  if (isFirst) progress("Building…");
  const compiled = await capture(NODE, [TSC, "-b", ...PROJECTS]);
  const isDone = compiled.code !== 0 || !isBundleOld();
  const { code, text } = isDone ? compiled : await capture(NODE, ["scripts/bundle.ts"]);
  if (code !== 0) {
    throw new StepError("the build failed", text, "fix the errors above, then npm run build");
  }
  if (isFirst) progress(`Built in ${seconds(began)}.`);
}

/** Whether this process is PID 1 of a container, or npm is and waits for this process. */
function endsContainer() {
  if (process.pid === 1) return true;
  try {
    return /^(?:\S*\/)?(?:node\0\S*\/)?npm\b/u.test(readFileSync("/proc/1/cmdline", "latin1"));
  } catch {
    return false;
  }
}

/** A container ends when its PID 1 exits, so keep running until a signal arrives. */
async function stay(quorate, name) {
  progress("Staying in the foreground, because the nodes stop when this container's PID 1 exits.");
  if (process.pid !== 1) {
    progress(
      "npm does not forward signals. For a clean shutdown, use `node scripts/bootstrap.mjs start`",
    );
  }
  const waiting = setInterval(() => {}, 2 ** 30);
  await new Promise((resolve) => {
    childDecides = true;
    for (const signal of SIGNALS) process.once(signal, resolve);
  });
  clearInterval(waiting);
  return run(NODE, [quorate, "down", ...name]);
}

/** The name of the cluster to start. Every later command passes it, as others may be running. */
function nameFor(args) {
  const given = args.flatMap((arg, at) =>
    arg === "--name" ? [args[at + 1]] : arg.startsWith("--name=") ? [arg.slice(7)] : [],
  );
  return given.at(-1) ?? (process.env.QUORATE_CLUSTER || "demo");
}

/** Starts a cluster, or finds it running; on a terminal the dashboard follows. */
async function start(args) {
  const quorate = join(ROOT, "bin/quorate.js");
  const name = ["--name", nameFor(args)];
  const code = await run(NODE, [quorate, "up", ...args, ...name]);
  const onTerminal = process.stdin.isTTY === true && process.stdout.isTTY === true;
  if (code === 0 && endsContainer() && !onTerminal) return stay(quorate, name);
  if (code !== 0 || !onTerminal || process.env.CI !== undefined) return code;
  return run(NODE, [quorate, "dash", ...name]);
}

const STEPS = {
  start,
  build: () => 0,
  test: (args) => run(NODE, ["scripts/test.ts", ...args]),
  verify: (args) => run(NODE, [SOURCE, "scripts/verify.ts", ...args]),
  fix: (args) => run(NODE, [SOURCE, "scripts/verify.ts", "--fix", ...args]),
  simulate: (args) => run(NODE, [SOURCE, "scripts/simulate.ts", ...args]),
  fuzz: (args) => run(NODE, [SOURCE, "scripts/fuzz.ts", ...args]),
  chaos: (args) => run(NODE, [SOURCE, "scripts/chaos.ts", ...args]),
  mutants: (args) => run(NODE, [SOURCE, "scripts/mutants.ts", ...args]),
  prove: (args) => run(NODE, ["scripts/prove.ts", ...args]),
  bench: (args) => run(NODE, [SOURCE, "scripts/bench.ts", ...args]),
};

async function main([step, ...args]) {
  if (step === undefined || step === "--help" || step === "-h" || step === "help") {
    process.stdout.write(HELP);
    return step === undefined ? 2 : 0;
  }
  if (!Object.hasOwn(STEPS, step)) {
    const known = Object.keys(STEPS).join(", ");
    throw new StepError(`unknown step "${step}"`, `the steps are ${known}`, "npm start");
  }
  if (process.platform === "win32") {
    const remedy = "wsl --install, then install Node.js and clone the repository inside WSL";
    throw new StepError(
      "quorate does not run on Windows itself",
      "it needs Linux or macOS",
      remedy,
    );
  }
  const major = Number.parseInt(process.versions.node, 10);
  if (major < NODE_MAJOR_MIN) {
    const why = `this is Node ${process.versions.node}; setup needs ${NODE_MAJOR_MIN} or newer`;
    throw new StepError("this Node is too old", why, "https://nodejs.org/en/download");
  }
  await exclusively(async () => {
    await install();
    // verify and fix must work on sources that do not compile: they report that themselves.
    if (step !== "verify" && step !== "fix") await build();
  });
  return STEPS[step](args);
}

for (const signal of SIGNALS) process.on(signal, onSignal);
try {
  process.exitCode = await main(process.argv.slice(2));
} catch (error) {
  if (!(error instanceof StepError)) throw error;
  progress(`error: ${error.message}\n  why:  ${error.why}\n  try:  ${error.remedy}`);
  process.exitCode = 1;
}
