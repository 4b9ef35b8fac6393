import type { Mutant } from "../mutant.ts";

const NODE = "packages/node/src";
const CHECK = `${NODE}/membership/copy-check.ts`;
const PARTICIPATION = `${NODE}/membership/participation.ts`;
const ACKNOWLEDGEMENTS = `${NODE}/membership/acknowledgements.ts`;
const FORKS = `${NODE}/membership/forked-lineage.ts`;
const SIMULATED = { rule: 36, test: "packages/node/test/copies/runs.slow.test.ts" } as const;
const UNIT = { rule: 36, test: "packages/node/test/copies/acknowledgements.test.ts" } as const;

/**
 * Each removes one protection against clones and reverted disks. The simulation of copied disks
 * catches them.
 */
export const SIMULATED_COPY_MUTANTS: readonly Mutant[] = [
  {
    ...SIMULATED,
    name: "newcomer-displaces-connected-member",
    file: CHECK,
    find: "if (otherProcess === undefined) break;",
    replace: "break;",
  },
  {
    ...SIMULATED,
    name: "half-open-connection-counts-as-alive",
    file: CHECK,
    find: "!(await otherProcess.confirmAlive())",
    replace: "false",
  },
  {
    ...SIMULATED,
    name: "new-start-is-recorded-at-once",
    file: CHECK,
    find: "clock.after(PROBATION_MS,",
    replace: "clock.after(0,",
  },
  {
    ...SIMULATED,
    name: "peer-forgets-refusal",
    file: CHECK,
    find: "readRefusedCopy(node.directory, id)?.acknowledgedAtRefusal ?? null",
    replace: "null",
  },
  {
    ...SIMULATED,
    name: "copy-forgets-refusal",
    file: PARTICIPATION,
    find: "const reason = readExclusion(node.directory);",
    replace: "const reason = null;",
  },
  {
    ...SIMULATED,
    name: "copy-works-with-unaware-peers",
    file: `${NODE}/membership/handshakes.ts`,
    find: "this.#node.participation.excludeSelf(refusal.message);",
    replace: "void 0;",
  },
  {
    ...SIMULATED,
    name: "restarted-node-votes-before-asking",
    file: PARTICIPATION,
    find: "node.directory.identity.bootNumber === 1",
    replace: "true",
  },
  {
    ...SIMULATED,
    name: "lost-entries-go-unnoticed",
    file: ACKNOWLEDGEMENTS,
    find: "current.lastIndex >= requiredIndex",
    replace: "true",
  },
  {
    ...SIMULATED,
    name: "reverted-leader-goes-unnoticed",
    file: ACKNOWLEDGEMENTS,
    find: "message.durableIndex ?? 0",
    replace: "0",
  },
  {
    ...SIMULATED,
    name: "forked-lineages-exchange-messages",
    file: FORKS,
    find: "const forkRevision = findForkRevision(store, peer);",
    replace: "const forkRevision = null;",
  },
  {
    ...SIMULATED,
    name: "overtaken-member-keeps-running",
    file: FORKS,
    find: "else this.#onLosingFork(evidence);",
    replace: "",
  },
  {
    ...SIMULATED,
    name: "leaderless-copy-stops-an-original",
    file: FORKS,
    find: "hasLeader === true && ",
    replace: "",
  },
  {
    ...SIMULATED,
    name: "contradiction-is-a-crash",
    file: `${NODE}/driver/raft-driver.ts`,
    find: "this.#onLogConflict(error);",
    replace: "throw error;",
    test: "packages/node/test/driver/raft-driver.test.ts",
  },
];

export const COPY_MUTANTS: readonly Mutant[] = [
  ...SIMULATED_COPY_MUTANTS,
  {
    ...UNIT,
    name: "lost-vote-goes-unnoticed",
    file: ACKNOWLEDGEMENTS,
    find: "current.votedFor !== acknowledged.votedFor",
    replace: "false",
  },
  {
    ...UNIT,
    name: "reverted-memory-goes-unnoticed",
    file: PARTICIPATION,
    find: "if (loss !== null) this",
    replace: "if (false) this",
  },
  {
    rule: 36,
    test: "packages/node/test/copies/exclusion.test.ts",
    name: "handshake-before-replay",
    file: `${NODE}/membership/startup-replay.ts`,
    find: "start.lastApplied < start.commitIndex ? [] : null",
    replace: "null",
  },
  {
    rule: 36,
    test: "packages/node/test/server/handshakes.test.ts",
    name: "fork-on-an-open-connection-goes-unnoticed",
    file: `${NODE}/membership/handshakes.ts`,
    find: "hello === undefined ? null : this.#forkCheck.check(hello, true)",
    replace: "null",
  },
];
