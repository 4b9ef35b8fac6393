import { readFileSync, realpathSync } from "node:fs";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { hashModuleBytes } from "@quorate/wire/files";
import type { KeptFile } from "../messages/kept-file.ts";

/** One version of a state machine's module, without what it imports. */
export interface ModuleFile extends KeptFile {
  readonly hash: string;
}

/**
 * Follows symbolic links now, as an import would. So if a link such as `current` is later turned to
 * the next release, this version keeps its imports.
 */
export function readModuleFile(path: string, preservesSymlinks: boolean): ModuleFile {
  const file = preservesSymlinks ? resolve(path) : realpathSync(path);
  const bytes = readFileSync(file);
  return { url: pathToFileURL(file).href, text: bytes.toString(), hash: hashModuleBytes(bytes) };
}
