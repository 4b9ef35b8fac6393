import { accessSync, constants, existsSync, lstatSync, realpathSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";

import type { Environment } from "./environment.ts";
import { quoteForShell } from "./shell-word.ts";

const PROGRAM = "quorate";
const PROJECT_BIN_FOLDER = join("node_modules", ".bin");

/** How this process was started. */
export interface Invocation {
  readonly environment: Environment;
  readonly workingDirectory: string;
  /** The running script: `process.argv[1]`. */
  readonly script: string;
}

/**
 * What the user types to run this program again from the same shell: `quorate` if it is on the
 * PATH, `npx quorate` if it is installed in a project, or else the script's path.
 */
export function detectCommandPrefix(invocation: Invocation): string {
  const { environment, workingDirectory, script } = invocation;
  if (environment["npm_command"] === "exec") return `npx ${PROGRAM}`;
  if (searchPathOf(environment).some((folder) => runsScript(join(folder, PROGRAM), script))) {
    return PROGRAM;
  }
  return belongsToProject(workingDirectory, script) ? `npx ${PROGRAM}` : quoteForShell(script);
}

/**
 * The directories on the PATH of the user's shell. Leaves out `node_modules/.bin`, which npm adds
 * only while it runs a script.
 */
function searchPathOf(environment: Environment): string[] {
  const folders = (environment["PATH"] ?? "").split(delimiter).filter((folder) => folder !== "");
  const isInsideNpm = environment["npm_command"] !== undefined;
  return isInsideNpm ? folders.filter((folder) => !folder.endsWith(PROJECT_BIN_FOLDER)) : folders;
}

/**
 * Whether executing `path` would run `script`. Package managers install a command as either a
 * symlink or a wrapper shell script. A symlink must resolve to `script`. Any other executable is
 * assumed to be a wrapper for `script`.
 */
function runsScript(path: string, script: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return !lstatSync(path).isSymbolicLink() || realpathSync(path) === realpathSync(script);
  } catch {
    return false;
  }
}

/**
 * Whether `npx quorate` would run this program from the working directory. Searches upwards for the
 * nearest folder that has `node_modules/.bin/quorate`, and assumes so if `script` is anywhere below
 * that folder.
 */
function belongsToProject(workingDirectory: string, script: string): boolean {
  for (let folder = workingDirectory; ; folder = dirname(folder)) {
    if (existsSync(join(folder, PROJECT_BIN_FOLDER, PROGRAM))) return isBelow(script, folder);
    if (folder === dirname(folder)) return false;
  }
}

function isBelow(path: string, folder: string): boolean {
  try {
    return realpathSync(path).startsWith(join(realpathSync(folder), "/"));
  } catch {
    return false;
  }
}
