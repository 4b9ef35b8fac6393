import type { BackupHeader } from "@quorate/wire/backup";

/** Names an application's state too, because a backup with no keys would otherwise seem empty. */
export function describeBackupContents({ keys, hasApplication }: BackupHeader): string {
  const keyCount = keys === 1 ? "1 key" : `${keys} keys`;
  return hasApplication ? `the application's state and ${keyCount}` : keyCount;
}
