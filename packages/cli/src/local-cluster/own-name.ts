import { lstatSync, realpathSync } from "node:fs";
import { basename, dirname, join } from "node:path";

import { CommandError } from "../shell/errors.ts";
import { systemCode } from "./file-failure.ts";
import { readStoredCluster } from "./stored-cluster.ts";

/**
 * The name of the cluster to whose folder the link `name` leads: that of the folder, where it is in
 * `stateRoot` too. Of several links to one folder elsewhere, as `cp -a` of such a link makes them,
 * the one under which the cluster was written.
 */
export function ownNameOf(stateRoot: string, name: string): string {
  const folder = join(stateRoot, name);
  try {
    if (!lstatSync(folder).isSymbolicLink()) return name;
    const real = realpathSync(folder);
    const root = realpathSync(stateRoot);
    if (dirname(real) === root) return basename(real);
    const stored = readStoredCluster(real, name);
    const home = stored?.home?.path ?? stored?.directory ?? folder;
    const isLinkToIt = realpathSync(dirname(home)) === root && realpathSync(home) === real;
    return isLinkToIt ? basename(home) : name;
  } catch (error) {
    // The error is reported when the cluster is opened.
    if (error instanceof CommandError || systemCode(error) !== null) return name;
    throw error;
  }
}
