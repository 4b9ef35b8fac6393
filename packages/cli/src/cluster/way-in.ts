import { accessSync, constants, existsSync, lstatSync, realpathSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";

import { visibleText } from "@quorate/wire/text";

import type { Environment } from "../shell/environment.ts";
import { escapeForShell } from "../shell/shell-word.ts";

const PROGRAM = "quorate";
const LOCAL_PROGRAMS = join("node_modules", ".bin");

/** How this process was started. */
export interface Invocation {
  readonly environment: Environment;
  readonly workingDirectory: string;
  /** The script that runs, as Node has it in `process.argv[1]`. */
  readonly script: string;
}

/**
 * What a person types to start this program again from the same shell: `quorate` where the shell
 * finds it, `npx quorate` where it belongs to a project, or else the path of the script.
 */
export function wayIn(invocation: Invocation): string {
  const { environment, workingDirectory, script } = invocation;
  if (environment["npm_command"] === "exec") return `npx ${PROGRAM}`;
  if (searchPathOf(environment).some((folder) => leadsTo(join(folder, PROGRAM), script))) {
    return PROGRAM;
  }
  return belongsToProject(workingDirectory, script) ? `npx ${PROGRAM}` : quoteForShell(script);
}

/** A word as a shell reads it back unchanged. */
export function quoteForShell(word: string): string {
  if (/^[\w@%+=:,./-]+$/u.test(word)) return word;
  return visibleText(word) === word ? `'${word.replaceAll("'", `'\\''`)}'` : escapeForShell(word);
}

/** The folders of the person's own PATH: npm puts those of the project before them. */
function searchPathOf(environment: Environment): string[] {
  const folders = (environment["PATH"] ?? "").split(delimiter).filter((folder) => folder !== "");
  const isInsideNpm = environment["npm_command"] !== undefined;
  return isInsideNpm ? folders.filter((folder) => !folder.endsWith(LOCAL_PROGRAMS)) : folders;
}

/**
 * Whether `path` starts `script`. Package managers link to it, or write a small shell program that
 * calls it: one of our name is taken for that.
 */
function leadsTo(path: string, script: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return !lstatSync(path).isSymbolicLink() || realpathSync(path) === realpathSync(script);
  } catch {
    return false;
  }
}

/**
 * Whether `npx quorate` starts the program from here: a project around the working directory has it
 * and holds `script`, which need not be the file that the project's own link leads to.
 */
function belongsToProject(workingDirectory: string, script: string): boolean {
  for (let folder = workingDirectory; ; folder = dirname(folder)) {
    if (existsSync(join(folder, LOCAL_PROGRAMS, PROGRAM))) return isBelow(script, folder);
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
