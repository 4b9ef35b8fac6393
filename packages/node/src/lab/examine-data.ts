import { rmSync } from "node:fs";

import type { DirectoryReport } from "../inspection/directory-report.ts";
import { inspectDirectory } from "../inspection/inspect-directory.ts";
import type { StorageErrorRecord } from "../storage/storage-error.ts";
import { StorageError, toErrorRecord } from "../storage/storage-error.ts";

/** The work of `quorate data`. Sends each new percentage of progress to the parent process. */
export async function examineData(
  directory: string,
  scratch: string,
  isVerifying: boolean,
): Promise<{ report: DirectoryReport } | { refusal: StorageErrorRecord }> {
  let sentPercent = -1;
  const onProgress = (share: number): void => {
    const percent = Math.floor(100 * share);
    if (percent !== sentPercent) process.send?.(percent, () => undefined);
    sentPercent = percent;
  };
  try {
    return { report: await inspectDirectory({ directory, scratch, isVerifying, onProgress }) };
  } catch (error) {
    if (error instanceof StorageError) return { refusal: toErrorRecord(error) };
    throw error;
  } finally {
    // The command removes it too, unless it was killed.
    rmSync(scratch, { recursive: true, force: true });
  }
}
