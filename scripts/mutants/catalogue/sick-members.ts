import type { Mutant } from "../mutant.ts";

const CLIENT = "packages/client/src";
const MEMORY = `${CLIENT}/connection/sick-members.ts`;
const SICK = { rule: "store", test: "packages/sim/test/sick-members.slow.test.ts" } as const;

/** The application simulation catches these too: see scripts/simulate/proof. */
export const SIMULATED_SICK_MEMBER_MUTANTS: readonly Mutant[] = [
  {
    ...SICK,
    name: "client-behind-a-balancer-stays-at-a-sick-member",
    file: MEMORY,
    find: "!isLeader && lastMs - sinceMs >= patienceMs",
    replace: "false",
  },
  {
    ...SICK,
    name: "stale-reads-return-to-a-sick-member",
    file: `${CLIENT}/connection/known-nodes.ts`,
    find: "if (failedAtMs === -Infinity) return link.endpoint;",
    replace: "if (failedAtMs < this.#options.platform.stack.nowMs() - 100) return link.endpoint;",
  },
];

export const SICK_MEMBER_MUTANTS: readonly Mutant[] = [
  ...SIMULATED_SICK_MEMBER_MUTANTS,
  {
    ...SICK,
    name: "mirror-behind-a-balancer-stays-at-a-late-member",
    file: `${CLIENT}/store/watched-nodes.ts`,
    find: "node.unprovenIntervals + 1",
    replace: "0",
  },
  {
    ...SICK,
    name: "call-that-times-out-blames-no-member",
    file: `${CLIENT}/connection/call.ts`,
    find: "this.#attempt !== null && this.#isIgnored(this.#attempt)",
    replace: "false",
  },
  {
    ...SICK,
    name: "tight-read-breaks-other-work",
    file: MEMORY,
    find: "nodes.link(endpoint).hasWorkToLose(nodes.paced(RECONNECT_AFTER_MS))",
    replace: "false",
    test: "packages/node/test/applications/tight-reads.test.ts",
  },
  {
    ...SICK,
    name: "clients-reconnect-in-every-election",
    file: MEMORY,
    find: "lastMs - sinceMs >= patienceMs",
    replace: "true",
  },
  {
    ...SICK,
    name: "clients-reconnect-without-pause",
    file: MEMORY,
    find: "this.#reconnectedAtMs = nowMs;",
    replace: "",
  },
  {
    ...SICK,
    name: "client-avoids-a-member-for-ever",
    file: MEMORY,
    find: "AVOID_MS = 60_000",
    replace: "AVOID_MS = 6e8",
  },
];
