/** What `quorate/node` exports on Node.js versions before 24, which cannot load the SQLite binding. */
import { checkClusterOptions } from "./check-options.ts";
import type { ClusterOptions, DaemonCluster } from "./cluster-types.ts";
import { startDaemons, WITHOUT_FAULTS } from "./start-daemons.ts";

export { ApplicationError } from "../kv/application-error.ts";

export async function startCluster(options: ClusterOptions = {}): Promise<DaemonCluster> {
  checkClusterOptions(options);
  if (options.application !== undefined) throw nodeTooOldError("the option application");
  const cluster = await startDaemons(options);
  // Offer fault injection only with `daemons`, so that a test that passes here also passes on a
  // newer Node.js, where the nodes would run in this process.
  return options.daemons === true ? cluster : { ...cluster, ...WITHOUT_FAULTS };
}

export function startNode(): Promise<never> {
  return Promise.reject(nodeTooOldError("startNode"));
}

function nodeTooOldError(what: string): Error {
  return new Error(
    `${what} needs Node.js 24 or newer, this is ${process.version}. Upgrade it, or run daemons with startCluster() or \`npx quorate up\``,
  );
}
