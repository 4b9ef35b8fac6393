import type { BackupError, BackupSummary } from "@quorate/wire/backup";
import { formatBytes } from "@quorate/wire/text";

import { jsonCount, type JsonValue } from "../../output/json.ts";
import { CommandError } from "../../shell/errors.ts";

export function backupFields(file: string, backup: BackupSummary): Record<string, JsonValue> {
  const { timeMs, index, term, revision, replaces, ...rest } = backup.header;
  return {
    file,
    id: backup.id,
    sizeBytes: backup.sizeBytes,
    time: timeText(timeMs),
    revision: jsonCount(revision),
    index: jsonCount(index),
    term: jsonCount(term),
    replaces: [...replaces],
    ...rest,
  };
}

/** For example `12 keys at revision 40, 3.1 KiB`. */
export function backupText({ header, sizeBytes }: BackupSummary): string {
  const keys = header.keys === 1 ? "1 key" : `${header.keys} keys`;
  return `${keys} at revision ${header.revision}, ${formatBytes(sizeBytes, "binary")}`;
}

export function backupRows({ id, header, sizeBytes }: BackupSummary): [string, string][] {
  const stale = header.isStale ? ", with --stale: acknowledged writes may be missing" : "";
  return [
    ["cluster", header.clusterId],
    ["taken", `${timeText(header.timeMs)} from ${header.node}${stale}`],
    ["revision", `${header.revision} (log index ${header.index}, term ${header.term})`],
    ["keys", String(header.keys)],
    ["leases", String(header.leases)],
    ["users", String(header.users)],
    ["application", header.hasApplication ? "its state is included" : "none"],
    ["size", formatBytes(sizeBytes, "binary")],
    ["state hash", header.stateHash],
    ["origin", header.origin ?? "none"],
    ["id", id],
  ];
}

function timeText(timeMs: number): string {
  const time = new Date(timeMs);
  return Number.isNaN(time.getTime()) ? String(timeMs) : time.toISOString();
}

const NEXT_STEPS: Readonly<Record<BackupError["code"], readonly string[]>> = {
  foreign: ["quorate help import   (for an export, or a running etcd)"],
  unsupportedVersion: ["upgrade Quorate"],
  incomplete: ["copy the file again, or use an earlier backup"],
  damaged: ["copy the file again, or use an earlier backup"],
  file: [],
};

/** Explains why `file` is not a usable backup. */
export function unusableBackup(file: string, error: BackupError): CommandError {
  return new CommandError("checkFailed", `${file} cannot be used: ${error.message}`, {
    try: NEXT_STEPS[error.code],
    cause: error,
  });
}

/** For example `12.0 MiB of 40.0 MiB (30 %)`. */
export function progressText(bytes: number, totalBytes: number): string {
  const done = formatBytes(bytes, "binary");
  if (totalBytes === 0) return done;
  const percent = Math.floor((100 * bytes) / totalBytes);
  return `${done} of ${formatBytes(totalBytes, "binary")} (${percent} %)`;
}
