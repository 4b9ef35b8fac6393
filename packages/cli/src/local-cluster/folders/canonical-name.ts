import { lstatSync, realpathSync } from "node:fs";
import { basename, dirname, join } from "node:path";

import { CommandError } from "../../shell/errors.ts";
import { systemCode } from "../../shell/file-failure.ts";
import { readStoredCluster } from "./stored-cluster.ts";

/**
 * Returns a cluster's canonical name, given a name whose folder may be a symlink. If the link's
 * target is in `stateRoot`, the target's name is canonical. If several links point to one folder
 * elsewhere (as after `cp -a` of a link), the name recorded in `cluster.json` is canonical.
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
    if (error instanceof CommandError || systemCode(error) !== null) return name;
    throw error;
  }
}
