import {
  closeSync,
  existsSync,
  fchmodSync,
  fstatSync,
  ftruncateSync,
  openSync,
  writeFileSync,
} from "node:fs";

import { persistFile } from "@quorate/wire/files";

/** For files that hold stored values: only the owner reads and writes them. */
export const PRIVATE_MODE = 0o600;

/**
 * Like `openSync(path, "w")`, but the file is private before its first byte, even if it existed. A
 * pipe or a device is left as it is.
 *
 * @throws the system's error. Another user's file cannot be made private, and keeps its contents.
 */
export function openPrivateFile(path: string | Buffer): number {
  const isNew = !existsSync(path);
  const descriptor = openSync(path, "a", PRIVATE_MODE);
  try {
    if (fstatSync(descriptor).isFile()) {
      makePrivate(descriptor, isNew);
      ftruncateSync(descriptor);
    }
    return descriptor;
  } catch (error) {
    closeSync(descriptor);
    throw error;
  }
}

/** The file is durable on return. */
export function writePrivateFile(path: string | Buffer, text: string): void {
  const descriptor = openPrivateFile(path);
  try {
    writeFileSync(descriptor, text);
  } finally {
    closeSync(descriptor);
  }
  persistFile(path);
}

/**
 * Makes an open regular file readable only by its owner, regardless of its previous mode and the
 * umask.
 */
export function makePrivate(descriptor: number, isNew: boolean): void {
  try {
    fchmodSync(descriptor, PRIVATE_MODE);
  } catch (error) {
    // Ignore the failure unless the file is another user's: some file systems, such as a USB
    // stick's, have neither modes nor owners.
    if (!isNew && fstatSync(descriptor).uid !== process.geteuid?.()) throw error;
  }
}
