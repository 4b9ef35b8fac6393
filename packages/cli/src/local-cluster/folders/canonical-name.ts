import { lstatSync, realpathSync } from "node:fs";
import { basename, dirname, join } from "node:path";

import { CommandError } from "../../shell/errors.ts";
import { systemErrorCode } from "../../shell/file-failure.ts";
import { readStoredCluster } from "./stored-cluster.ts";

/**
 * Returns the canonical name of a local cluster, which symlinks can give several names. If the
 * folder `stateRoot/name` is a symlink:
 * - to another folder in `stateRoot`, the result is that folder's name;
 * - to a folder elsewhere, the result is the name of the link that `cluster.json` records. Several
 * links may point to that folder, as after `cp -a` of a link.
 */
export function canonicalName(stateRoot: string, name: string): string {
  const folder = join(stateRoot, name);
  try {
    if (!lstatSync(folder).isSymbolicLink()) return name;
    const real = realpathSync(folder);
    const root = realpathSync(stateRoot);
    if (dirname(real) === root) return basename(real);
    const stored = readStoredCluster(real, name);
    const recordedPath = stored?.home?.path ?? stored?.directory ?? folder;
    const isRecordedPathSameTarget =
      realpathSync(dirname(recordedPath)) === root && realpathSync(recordedPath) === real;
    return isRecordedPathSameTarget ? basename(recordedPath) : name;
  } catch (error) {
    // The error is reported when the cluster is opened.
    if (error instanceof CommandError || systemErrorCode(error) !== null) return name;
    throw error;
  }
}
