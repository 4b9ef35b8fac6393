// The way in from a bare machine: the only script that must run on an old Node (20 and newer), so
// it is plain JavaScript without dependencies. It installs what is missing, builds what changed,
// and hands over to the pinned Node of node_modules.
import { spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, readFileSync, statSync } from "node:fs";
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
const PROJECTS = ["packages/wire", "packages/node", "packages/cli"];

const HELP = `Usage: npm start | npm test | npm run build | verify | fix [-- arguments]
   or: npm run simulate | fuzz | chaos | mutants | prove | bench [-- arguments]
   or: node scripts/bootstrap.mjs <step> [arguments]

Installs what is missing (pnpm and Node come from the npm registry), builds what changed, then:

  start      starts a local cluster of three nodes; on a terminal, opens the dashboard.
             Arguments go to \`quorate up\`: npm start -- -n 5
  test       runs every test. npm test -- --help tells how to run some of them
  build      only installs and builds
  verify     checks format, lint, types, the core's walls, dead code and documents; writes nothing
  fix        formats, and fixes what lint can fix
  simulate   runs the simulator: npm run simulate -- --seed 42
  fuzz       feeds every decoder with damaged input: npm run fuzz -- --minutes 5
  chaos      does everything to a cluster of real processes: npm run chaos -- --minutes 5
  mutants    breaks the sources, one place at a time, and says what notices it
  prove      all of these proofs, whole or in part: npm run prove -- --help
  bench      measures a cluster beside others: npm run bench -- --help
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

/** What runs at present, and whether it decides by itself what a signal means. */
let child = null;
let childDecides = false;
let releaseLock = () => {};

/**
 * Signals are for the program that runs. Answered here as well, because the first process of a
 * container has no default actions: nobody could end it.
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

/** Does `action` while no other run installs or builds in this work tree. */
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

/** Changes with everything that an installation depends on. */
async function fingerprint() {
  const hash = createHash("sha256").update(`${process.platform} ${process.arch}`);
  const manifests = ["", "scripts", ...PROJECTS].map((folder) => join(folder, "package.json"));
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
    throw new StepError("npx does not start", error.message, "install npm, then try again");
  });
  if (code !== 0) {
    const tail = text.split("\n").slice(-12).join("\n        ");
    const again = `npx ${command.join(" ")}`;
    throw new StepError("the dependencies were not installed", tail, `${again}   (shows it all)`);
  }
  await linkPrograms();
  await writeFile(STAMP, wanted);
  progress(`Installed in ${seconds(began)}.`);
}

/** `npx quorate` runs in a clone what it runs where the package is installed. */
async function linkPrograms() {
  for (const name of PROGRAMS) {
    await rm(join(BIN, name), { force: true });
    await symlink(`../../bin/${name}.js`, join(BIN, name));
  }
}

/** Whether something was compiled or installed since the programs were bundled. */
function isBundleOld() {
  const changedAt = (path) => statSync(join(ROOT, path), { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const bundledAt = changedAt("dist/quorate.js");
  const compiled = [...PROJECTS, "packages/node/dist/raft"].map((p) => `${p}/tsconfig.tsbuildinfo`);
  return [
    "node_modules/.quorate-installed",
    "scripts/bundle.ts",
    "scripts/bundle/late-messages.ts",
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
    throw new StepError("the build failed", text, "npm run build after mending the above");
  }
  if (isFirst) progress(`Built in ${seconds(began)}.`);
}

/** Whether this is the first process of a container, or npm is, which waits for this one. */
function endsContainer() {
  if (process.pid === 1) return true;
  try {
    return /^(?:\S*\/)?(?:node\0\S*\/)?npm\b/u.test(readFileSync("/proc/1/cmdline", "latin1"));
  } catch {
    return false;
  }
}

/** With the first process of a container everything in it ends: it stays until it is told to stop. */
async function stay(quorate, name) {
  progress("The nodes end with this container's first process: it stays until it is stopped.");
  if (process.pid !== 1) {
    progress("npm hands no signal on. Stopped in order: `node scripts/bootstrap.mjs start`");
  }
  const waiting = setInterval(() => {}, 2 ** 30);
  await new Promise((resolve) => {
    childDecides = true;
    for (const signal of SIGNALS) process.once(signal, resolve);
  });
  clearInterval(waiting);
  return run(NODE, [quorate, "down", ...name]);
}

/** The cluster to start, named for every command that follows: others may run beside it. */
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
    throw new StepError(`there is no step "${step}"`, `the steps are ${known}`, "npm start");
  }
  const major = Number.parseInt(process.versions.node, 10);
  if (major < NODE_MAJOR_MIN) {
    const why = `this is Node ${process.versions.node}; the way in needs ${NODE_MAJOR_MIN} or newer`;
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
