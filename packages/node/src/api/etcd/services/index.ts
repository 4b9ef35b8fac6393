import type { Backend } from "../backend.ts";
import { delayUntilFirstRevision } from "../first-revision.ts";
import type { Handlers } from "../rpc.ts";
import { loginHandlers } from "./auth/login.ts";
import { roleHandlers, userHandlers } from "./auth/users.ts";
import { maintenanceHandlers } from "./cluster/maintenance.ts";
import { clusterHandlers } from "./cluster/members.ts";
import { concurrencyHandlers } from "./concurrency/concurrency.ts";
import { HEALTH_HANDLERS } from "./health.ts";
import { kvHandlers } from "./kv/kv.ts";
import { RangeReads } from "./kv/range-reads.ts";
import { leaseHandlers } from "./lease.ts";
import { watchHandlers } from "./watch.ts";

/** The handler of each method. A method without one is `Unimplemented`. */
export function createHandlers(backend: Backend): Partial<Handlers> {
  const reads = new RangeReads(backend);
  const storeHandlers = delayUntilFirstRevision(backend.parts, {
    ...watchHandlers(backend),
    ...kvHandlers(backend, reads),
    ...leaseHandlers(backend),
    ...concurrencyHandlers(backend, reads),
    ...loginHandlers(backend),
    ...userHandlers(backend),
    ...roleHandlers(backend),
    ...clusterHandlers(backend),
    ...maintenanceHandlers(backend, reads.stepQueue),
  });
  return { ...storeHandlers, ...HEALTH_HANDLERS };
}
