import { readFileSync } from "node:fs";

import { LOST_CHARACTER, textOfBytes } from "@quorate/wire/text";

import type { Environment } from "./environment.ts";

/** The character that Node puts in the place of bytes that are no UTF-8. */
const REPLACEMENT = "\ufffd";

/** Variables that npm and similar programs set for what they start. */
const PACKAGE_RUNNERS = ["npm_command", "npm_execpath", "npm_lifecycle_event"];

/**
 * The arguments with every byte that was typed: Node hands over different ones as the same text. A
 * byte that is no UTF-8 becomes a sign that `bytesOfText` reads back. What cannot be told any more
 * becomes `LOST_CHARACTER`, so that nobody takes it for what was meant.
 */
export function exactArguments(args: readonly string[], environment: Environment): string[] {
  if (!args.some((argument) => argument.includes(REPLACEMENT))) return [...args];
  const own = commandLineOf("self", args);
  // An older Node may have started this one for us. Then the parent has the arguments as they were
  // typed.
  const known = own?.some(isReplaced) === true ? (commandLineOf(process.ppid, args) ?? own) : own;
  // npm overwrites its own command line, and passes on text only.
  const isFirsthand = known !== null && !PACKAGE_RUNNERS.some((name) => name in environment);
  return args.map((argument, at) => {
    const exact = known?.[at] ?? argument;
    return isFirsthand ? exact : exact.replaceAll(REPLACEMENT, LOST_CHARACTER);
  });
}

function isReplaced(argument: string): boolean {
  return argument.includes(REPLACEMENT);
}

/** The last arguments of a process, where they are `args` to Node. Null: not so, or not told. */
function commandLineOf(process: number | "self", args: readonly string[]): string[] | null {
  let line: Buffer;
  try {
    line = readFileSync(`/proc/${process}/cmdline`);
  } catch {
    return null;
  }
  const last = wordsOf(line).slice(-args.length);
  const isSame = last.every((word, at) => word.toString("utf8") === args[at]);
  return isSame && last.length === args.length ? last.map(textOfBytes) : null;
}

/** Each ends in a NUL. */
function wordsOf(line: Buffer): Buffer[] {
  const words: Buffer[] = [];
  for (let from = 0; from < line.length;) {
    const end = line.indexOf(0, from);
    words.push(line.subarray(from, end === -1 ? line.length : end));
    from = end === -1 ? line.length : end + 1;
  }
  return words;
}
