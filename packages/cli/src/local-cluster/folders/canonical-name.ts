import { lstatSync, realpathSync } from "node:fs";
import { basename, dirname, join } from "node:path";

import { CommandError } from "../../shell/errors.ts";
import { systemCode } from "../../shell/file-failure.ts";
import { readStoredCluster } from "./stored-cluster.ts";

/**
 * Resolves a name that may be a symlink to the cluster's canonical name. If the target is in
 * `stateRoot`, that is the target's name. If several links point to one folder elsewhere (as after
 * `cp -a` of a link), it is the name that `cluster.json` was written under.
 */
export function canonicalName(stateRoot: string, name: string): string {
  const folder = join(stateRoot, name);
  try {
    if (!lstatSync(folder).isSymbolicLink()) return name;
    const real = realpathSync(folder);
    const root = realpathSync(stateRoot);
    if (dirname(real) === root) return basename(real);
    const stored = readStoredCluster(real, name);
    const home = stored?.home?.path ?? stored?.directory ?? folder;
    const homeLinksToTarget = realpathSync(dirname(home)) === root && realpathSync(home) === real;
    return homeLinksToTarget ? basename(home) : name;
  } catch (error) {
    // The error is reported when the cluster is opened.
    if (error instanceof CommandError || systemCode(error) !== null) return name;
    throw error;
  }
}
