import type { Mutant } from "../mutant.ts";

const SENDING = "packages/node/src/api/etcd/sending";
const RUNS = { rule: "store", test: "packages/node/test/etcd-api/simulated.slow.test.ts" } as const;

/**
 * Mutants of the etcd front end's sessions and retries. The etcd simulation catches them: see
 * scripts/simulate/proof.
 */
export const SIMULATED_ETCD_MUTANTS: readonly Mutant[] = [
  {
    ...RUNS,
    name: "etcd-write-in-doubt-gets-a-definite-error",
    file: `${SENDING}/retry-policy.ts`,
    find: "this.#mayHaveApplied && !isDefinitelyRejected",
    replace: "false",
  },
  {
    ...RUNS,
    name: "etcd-retry-takes-a-new-serial",
    file: `${SENDING}/sender.ts`,
    find: "await retries.awaitRetry(reply);",
    replace: "this.#releaseSlot(pending, false); await retries.awaitRetry(reply);",
  },
  {
    ...RUNS,
    name: "etcd-failed-write-keeps-its-slot",
    file: `${SENDING}/session-pool.ts`,
    find: "session.releaseSerial(serial);",
    replace: "if (wasProcessed) session.releaseSerial(serial);",
  },
  {
    ...RUNS,
    name: "etcd-session-serves-one-write",
    file: `${SENDING}/session-pool.ts`,
    find: "if (wasProcessed) session.renewedAtMs = this.#clock.nowMs();",
    replace: "this.forget(session);",
  },
  {
    ...RUNS,
    name: "etcd-unused-lane-keeps-its-connection",
    file: `${SENDING}/principal-channel.ts`,
    find: "this.#nodeParts.service.release(this.#requestContext);",
    replace: "",
  },
];
