import * as fs from "node:fs";
import { dirname } from "node:path";

import { errorCode } from "../storage-error.ts";

/**
 * Creates a folder and its missing parents. Returns the topmost one that was missing, even if
 * another process created it meanwhile: nodes that share a parent may start at the same time.
 * Node's own recursive mkdir is not used, because it loops forever inside a folder such as /proc,
 * where nothing can be created.
 */
export function makeFolders(path: string, mode: number): string | null {
  try {
    return makeIfMissing(path, mode) ? path : null;
  } catch (error) {
    if (errorCode(error) !== "ENOENT") throw error;
  }
  const above = dirname(path);
  const first = makeFolders(above, mode) ?? above;
  makeIfMissing(path, mode);
  return first;
}

/** Returns false if the folder already existed. */
function makeIfMissing(path: string, mode: number): boolean {
  try {
    fs.mkdirSync(path, { mode });
    return true;
  } catch (error) {
    if (errorCode(error) === "EEXIST" && fs.statSync(path).isDirectory()) return false;
    throw error;
  }
}
