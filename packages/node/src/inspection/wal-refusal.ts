/*
 * A SQLite tool absorbs a short or damaged write-ahead log (WAL), and with it the evidence of the loss.
 * A node therefore records its refusal in a file (see `wal-mark.ts`). An inspection refuses only its
 * own copy of the database, so it carries that record over to the directory.
 */
import * as fs from "node:fs";
import { join } from "node:path";

import { syncFolder } from "@quorate/wire/files";

import { DATABASE_FILE } from "../storage/contracts/schema.ts";
import { errorCode } from "../storage/failures/storage-error.ts";
import { REFUSAL_SUFFIX } from "../storage/log/wal-mark.ts";
import type { StoppedDirectory } from "./stopped-directory.ts";

const WAL_FILE = `${DATABASE_FILE}-wal`;
const DAMAGED_WAL_FILE = `${WAL_FILE}.damaged`;
const REFUSAL_FILE = DATABASE_FILE + REFUSAL_SUFFIX;

/**
 * Records that the WAL was refused, or deletes that record if it is whole again. Call this after the
 * copy in `scratchFolder` has been opened. Returns advice for the report.
 */
export function carryOverWalRefusal(directory: StoppedDirectory, scratchFolder: string): string[] {
  if (!directory.has(DATABASE_FILE)) return [];
  const neededBytes = neededWalBytes(directory, scratchFolder);
  const isRecorded = directory.has(REFUSAL_FILE);
  try {
    if (neededBytes !== null && !isRecorded) recordRefusal(directory.path, neededBytes);
    if (neededBytes === null && isRecorded) fs.rmSync(join(directory.path, REFUSAL_FILE));
  } catch (error) {
    // A record that is left over loses nothing, and the node deletes it.
    if (neededBytes === null) return [];
    return [
      `${REFUSAL_FILE} could not be written (${errorCode(error)}), so nothing records this refusal.`,
      "Open the database with no SQLite tool: it would hide the loss, and the node would start without those writes.",
      "To record it, run this command again where it can write to the directory.",
    ];
  }
  if (neededBytes === null) return [];
  return [
    `If you have the whole ${WAL_FILE}, put it back. Until then, ${REFUSAL_FILE} keeps the node from starting.`,
  ];
}

/** The size of the WAL that the directory needs, in decimal, or null if its WAL was not refused. */
function neededWalBytes(directory: StoppedDirectory, scratchFolder: string): string | null {
  const refusal = join(scratchFolder, REFUSAL_FILE);
  if (fs.existsSync(refusal)) return fs.readFileSync(refusal, "utf8");
  if (directory.has(DAMAGED_WAL_FILE)) return null;
  // A WAL that lost a transaction in the middle is refused for as long as it exists.
  const damaged = fs.statSync(join(scratchFolder, DAMAGED_WAL_FILE), { throwIfNoEntry: false });
  return damaged === undefined ? null : String(damaged.size);
}

function recordRefusal(path: string, neededBytes: string): void {
  // This may run as root in another user's directory. So follow no link, and let that user read the file.
  const descriptor = fs.openSync(join(path, REFUSAL_FILE), "wx");
  try {
    fs.fchmodSync(descriptor, 0o644);
    fs.writeFileSync(descriptor, neededBytes, { flush: true });
  } finally {
    fs.closeSync(descriptor);
  }
  syncFolder(path);
}
