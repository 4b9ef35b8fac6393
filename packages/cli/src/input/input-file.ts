import { existsSync, fstatSync, type Stats, statSync } from "node:fs";
import { open } from "node:fs/promises";
import { homedir } from "node:os";

import { bytesOfText, expandHome } from "@quorate/wire/text";

import type { CommandContext } from "./context.ts";
import { CommandError } from "../shell/errors.ts";
import { fileFailure, isPathMissing } from "../shell/file-failure.ts";

/** The chunks of a file, as they are read. */
export type Input = AsyncIterable<Uint8Array | string>;

/** Opens a command's input file; `-` is standard input. @throws CommandError. */
export async function openInput(
  { stdin }: CommandContext,
  file: string,
): Promise<NodeJS.ReadableStream> {
  if (file === "-") {
    rejectFolderAsStdin(stdin);
    return stdin;
  }
  try {
    const handle = await open(toFsPath(file));
    if ((await handle.stat()).isDirectory()) {
      await handle.close();
      throw new CommandError("usage", `${file} is a folder, not a file`);
    }
    return handle.createReadStream();
  } catch (error) {
    if (isPathMissing(error)) throw new CommandError("notFound", `there is no file ${file}`);
    throw fileFailure(file, "read", error);
  }
}

/** Whether an input is a regular file, as opposed to standard input, a pipe or a device. */
export function isRegularFile(file: string): boolean {
  return file !== "-" && (statSync(toFsPath(file), { throwIfNoEntry: false })?.isFile() ?? false);
}

/** The path to pass to `fs`: a buffer if the name is not valid UTF-8. */
export function toFsPath(file: string): string | Buffer {
  const path = expandTilde(file);
  const bytes = path.isWellFormed() ? null : bytesOfText(path);
  return bytes === null ? path : Buffer.from(bytes);
}

/**
 * Expands a leading `~` to the home directory. The shell does not do so in an argument such as
 * `--dir=~/cluster`.
 */
export function expandTilde(path: string): string {
  return expandHome(path, homedir, existsSync);
}

/**
 * Rejects a folder as standard input, as in `quorate put key - < folder`. Node would read it as an
 * empty file.
 */
export function rejectFolderAsStdin(stdin: NodeJS.ReadableStream): void {
  if (statOfStdin(stdin)?.isDirectory() !== true) return;
  throw new CommandError("usage", "standard input is a folder, not a file");
}

export function statOfStdin(stdin: NodeJS.ReadableStream): Stats | null {
  return "fd" in stdin && typeof stdin.fd === "number" ? fstatSync(stdin.fd) : null;
}
