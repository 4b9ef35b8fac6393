// Makes a clone's programs runnable: its Node.js, its launchers and its shell scripts.
import { spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { delimiter, dirname, join } from "node:path";

import { suggestRemedy } from "../../bin/prerequisites.js";
import { NODE_MAJOR_MIN } from "../../bin/start.js";
import { StepError } from "./step-error.mjs";

const SCRIPT_FOLDERS = [
  ".ci",
  "bin",
  "packages/cli/bin",
  "packages/node/bin",
  "scripts/bootstrap",
  "scripts/deploy",
  "scripts/deploy/stand-ins",
];

/** A ZIP file loses executable bits, and a copy that passed through Windows may have CRLF. */
export function repairScripts(root) {
  for (const folder of SCRIPT_FOLDERS.map((name) => join(root, name)).filter(fs.existsSync)) {
    for (const entry of fs.readdirSync(folder, { withFileTypes: true })) {
      if (!entry.isFile() || !/^[^.]+(?:\.js|\.sh|\.txt)?$/u.test(entry.name)) continue;
      const path = join(folder, entry.name);
      const text = fs.readFileSync(path, "latin1");
      if (text.includes("\r\n") && !text.includes("\0")) {
        fs.writeFileSync(path, text.replaceAll("\r\n", "\n"), "latin1");
      }
      const { mode } = fs.statSync(path);
      if (text.startsWith("#!") && (mode & 0o100) === 0) fs.chmodSync(path, mode | 0o111);
    }
  }
}

/** Makes `npx quorate` run the same program in a clone as in an installed package. */
export function linkLaunchers(root) {
  for (const name of ["quorate", "quorated"]) {
    link(`../../bin/${name}.js`, join(root, "node_modules/.bin", name));
  }
}

/**
 * The pinned Node is a dependency of the scripts, because one of the root would be installed into
 * every user's project. These links put it where the steps and the programs in bin/ look for it.
 *
 * If it cannot run, one of the machine takes its place. Returns a notice about that, or null.
 */
export function linkNode(root, { QUORATE_NODEJS, PATH = "" }) {
  const name = findPinnedPackage(root);
  const node = join(root, "node_modules/.bin/node");
  link(`../scripts/node_modules/${name}`, join(root, "node_modules", name));
  const { failure } = ask(join(root, "node_modules", name, "bin/node"), "--version");
  if (failure === null) {
    link(`../${name}/bin/node`, node);
    return null;
  }
  const others = PATH.split(delimiter).map((folder) => join(folder, "node"));
  for (const candidate of [QUORATE_NODEJS, ...others].filter(Boolean)) {
    const isNewEnough = parseInt(ask(candidate, "--version").output.slice(1), 10) >= NODE_MAJOR_MIN;
    // The candidate may be a version manager's shim, or the very link that is being replaced.
    const program = isNewEnough ? ask(candidate, "-p", "process.execPath").output : "";
    if (program === "") continue;
    link(program, node);
    return `The pinned Node.js does not run on this machine. Using ${program} instead.`;
  }
  fs.rmSync(node, { force: true });
  throw new StepError(
    `the pinned Node.js does not run here, and the PATH has no Node.js ${NODE_MAJOR_MIN} or newer`,
    failure,
    suggestRemedy(failure),
  );
}

function findPinnedPackage(root) {
  const platform = `${process.platform}-${process.arch}`;
  const { optionalDependencies } = JSON.parse(fs.readFileSync(join(root, "scripts/package.json")));
  const name = Object.keys(optionalDependencies).find((one) => one.endsWith(`-${platform}`));
  const what = "the pinned Node.js is missing";
  if (name === undefined) {
    throw new StepError(
      what,
      `there is none for ${platform}`,
      "use Linux or macOS, on x64 or arm64",
    );
  }
  if (fs.existsSync(join(root, "scripts/node_modules", name, "bin/node"))) return name;
  throw new StepError(what, `${name} was not downloaded`, "check the network, then try again");
}

function ask(program, ...args) {
  const { error, status, signal, stdout, stderr } = spawnSync(program, args, { encoding: "utf8" });
  if (status === 0) return { output: stdout.trim(), failure: null };
  const ending = `${program} cannot be run (${error?.code ?? signal ?? `exit code ${status}`})`;
  return { output: "", failure: stderr?.trim().split("\n")[0] || ending };
}

/** Leaves a correct link alone, because another run may be using it. */
function link(target, path) {
  const isLink = fs.lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink();
  if (isLink && fs.readlinkSync(path) === target) return;
  fs.rmSync(path, { recursive: true, force: true });
  fs.mkdirSync(dirname(path), { recursive: true });
  fs.symlinkSync(target, path);
}
