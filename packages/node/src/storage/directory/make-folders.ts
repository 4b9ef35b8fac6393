import * as fs from "node:fs";
import { dirname } from "node:path";

import { errorCode } from "../storage-error.ts";

/**
 * Makes a folder and its missing parents; returns the first that was missing, whoever made it
 * meanwhile: nodes that share a parent may start at once. Not by `recursive` of Node's own mkdir:
 * that tries for ever where a folder exists in which none can be made (/proc).
 */
export function makeFolders(path: string, mode: number): string | null {
  try {
    return makeUnlessThere(path, mode) ? path : null;
  } catch (error) {
    if (errorCode(error) !== "ENOENT") throw error;
  }
  const above = dirname(path);
  const first = makeFolders(above, mode) ?? above;
  makeUnlessThere(path, mode);
  return first;
}

/** False: it was there. */
function makeUnlessThere(path: string, mode: number): boolean {
  try {
    fs.mkdirSync(path, { mode });
    return true;
  } catch (error) {
    if (errorCode(error) === "EEXIST" && fs.statSync(path).isDirectory()) return false;
    throw error;
  }
}
