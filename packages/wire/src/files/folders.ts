/** Creates and syncs folders. Every function throws the system's error. */
import * as fs from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { dirname } from "node:path";

interface SyncOptions {
  /** Error codes that are ignored if `fsync` fails. Some file systems cannot sync a folder. */
  readonly ignore?: readonly string[];
}

interface MakeFolderOptions {
  /** Default: only the owner has access. */
  readonly mode?: number;
  readonly onCreated?: (folder: string) => void;
}

/** Makes the entries of `folder` (names, not file contents) durable. */
export function syncFolder(folder: string, { ignore = [] }: SyncOptions = {}): void {
  const descriptor = fs.openSync(folder, "r");
  try {
    fs.fsyncSync(descriptor);
  } catch (error) {
    if (!ignore.includes(codeOf(error))) throw error;
  } finally {
    fs.closeSync(descriptor);
  }
}

/**
 * Like {@link syncFolder}, without blocking. If `folder` is an open handle, this function closes
 * it.
 */
export async function syncFolderAsync(
  folder: string | FileHandle,
  { ignore = [] }: SyncOptions = {},
): Promise<void> {
  const handle = typeof folder === "string" ? await open(folder, "r") : folder;
  try {
    await handle.sync();
  } catch (error) {
    if (!ignore.includes(codeOf(error))) throw error;
  } finally {
    await handle.close();
  }
}

/**
 * Creates a folder and its missing parents. Returns the topmost folder that was missing, or null if
 * `path` already existed. A parent counts as missing even if another process creates it during this
 * call. That happens when nodes that share a parent start at the same time.
 * Node's own recursive mkdir is not used, because it loops forever inside a folder such as /proc,
 * where nothing can be created.
 */
export function makeFolder(path: string, options: MakeFolderOptions = {}): string | null {
  try {
    return makeIfMissing(path, options) ? path : null;
  } catch (error) {
    if (codeOf(error) !== "ENOENT") throw error;
  }
  const parent = dirname(path);
  const topmostMissing = makeFolder(parent, options) ?? parent;
  makeIfMissing(path, options);
  return topmostMissing;
}

/** Like {@link makeFolder}, and syncs the parent of each folder that was missing. */
export function makeDurableFolder(
  path: string,
  options: MakeFolderOptions & SyncOptions = {},
): string | null {
  const topmostMissing = makeFolder(path, options);
  if (topmostMissing === null) return null;
  for (let folder = path; ; folder = dirname(folder)) {
    syncFolder(dirname(folder), options);
    if (folder === topmostMissing) return topmostMissing;
  }
}

/** Returns false if the folder already existed. */
function makeIfMissing(path: string, { mode = 0o700, onCreated }: MakeFolderOptions): boolean {
  try {
    fs.mkdirSync(path, { mode });
    onCreated?.(path);
    return true;
  } catch (error) {
    if (codeOf(error) === "EEXIST" && fs.statSync(path).isDirectory()) return false;
    throw error;
  }
}

function codeOf(error: unknown): string {
  return (error as NodeJS.ErrnoException).code ?? "";
}
