import type { Mutant } from "../mutant.ts";

const TEST = "packages/sim/test/rare-interleavings.slow.test.ts";

/**
 * Mutants that show only under rare interleavings of events. The simulator missed them until it
 * provoked those interleavings on purpose.
 */
export const RARE_INTERLEAVING_MUTANTS: readonly Mutant[] = [
  {
    rule: 39,
    name: "members-outlive-the-log-that-a-snapshot-replaced",
    file: "packages/node/src/raft/install-snapshot.ts",
    find: "state.configurations.truncateFrom(1);",
    replace: "",
    test: TEST,
  },
  {
    rule: 45,
    name: "reads-join-those-on-their-way",
    file: "packages/node/src/service/reads/read-requests.ts",
    find:
      "      const batch = this.#readIndexWaiters;\n      this.#readIndexWaiters = [];\n" +
      "      progress.readIndex((outcome) => {\n",
    replace:
      "      progress.readIndex((outcome) => {\n" +
      "        const batch = this.#readIndexWaiters;\n        this.#readIndexWaiters = [];\n",
    test: TEST,
  },
  {
    rule: 60,
    name: "starts-are-not-counted",
    file: "packages/node/src/storage/log/log-database.ts",
    find: "this.#identity.bootNumber + 1",
    replace: "this.#identity.bootNumber",
    test: TEST,
  },
];
