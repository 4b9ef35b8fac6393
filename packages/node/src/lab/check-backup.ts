import type { BackupErrorCode, BackupSummary } from "@quorate/wire/backup";
import { BackupDecoder, BackupError } from "@quorate/wire/backup";

import { finishBackupContent } from "../kv/snapshot/backup-content.ts";
import { KvRestorer } from "../kv/snapshot/kv-restorer.ts";

/** The work of `quorate snapshot status`: the checks of a restore, without keeping the keys. */
export async function checkBackup(
  input: AsyncIterable<Uint8Array>,
): Promise<{ summary: BackupSummary } | { code: BackupErrorCode; message: string }> {
  const check = new KvRestorer(null);
  const decoder = new BackupDecoder((content) => check.write(content));
  try {
    for await (const chunk of input) decoder.write(chunk);
    const summary = decoder.finish();
    finishBackupContent(check, summary.header);
    return { summary };
  } catch (error) {
    if (error instanceof BackupError) return { code: error.code, message: error.message };
    throw error;
  }
}
