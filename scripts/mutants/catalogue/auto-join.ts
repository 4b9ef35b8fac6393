import type { Mutant } from "../mutant.ts";

const NODE = "packages/node/src/founding";
const WIRE = "packages/wire/src/founding";
const MEMBERS = "packages/node/src/membership";
const RESTORE = "packages/node/test/founding/restore.slow.test.ts";
const INIT = "packages/node/test/founding/init.test.ts";
const JOINING = "packages/node/test/founding/joining.slow.test.ts";

const RUNS = "packages/node/test/founding/runs.slow.test.ts";
const LATE = "packages/node/test/founding/late-volumes.slow.test.ts";

/** The simulation of data volumes that are mounted late must catch these. */
export const LATE_VOLUME_MUTANTS: readonly Mutant[] = [
  {
    rule: "store",
    name: "volumes-any-number-is-replaced",
    file: `${MEMBERS}/join-handler.ts`,
    find: "if (risk === null) return null;",
    replace: "if (risk !== undefined) return null;",
    test: RUNS,
  },
  {
    rule: "store",
    name: "volumes-abandoned-learner-stays",
    file: `${MEMBERS}/join-handler.ts`,
    find: "clock.soon(() => this.#removeAbandonedLearner());",
    replace: "",
    test: LATE,
  },
  {
    rule: "store",
    name: "volumes-mount-goes-unnoticed",
    file: `${NODE}/waiting-node.ts`,
    find: "!directory.isCovered()",
    replace: "true",
    test: LATE,
  },
];

/** Mutants of `quorate init` and of automatic joining. The tests on simulated hosts must catch each. */
export const AUTO_JOIN_MUTANTS: readonly Mutant[] = [
  ...LATE_VOLUME_MUTANTS,
  {
    rule: "store",
    name: "founding-create-ignores-the-reservation",
    file: `${NODE}/waiting-node.ts`,
    find: "!isSameReservation(this.#persistedRecord.reservations[0], request)",
    replace: "false",
    test: INIT,
  },
  {
    rule: "store",
    name: "founding-reservation-is-not-stored",
    file: `${NODE}/waiting-node.ts`,
    find: "this.#options.directory.save(record);",
    replace: "",
    test: INIT,
  },
  {
    rule: "store",
    name: "founding-lost-majority-is-founded-again",
    file: `${NODE}/reservations.ts`,
    find: "droppedFounders.length < majorityOf(founders.length)",
    replace: "true",
    test: INIT,
  },
  {
    rule: "store",
    name: "founding-reserved-node-never-follows",
    file: `${NODE}/waiting-node.ts`,
    find: "if (plan !== null && this.#createCluster(plan)) return;",
    replace: "if (plan !== null) return;",
    test: INIT,
  },
  {
    rule: "store",
    name: "restore-founds-without-its-state",
    file: `${NODE}/waiting-node.ts`,
    find: "restore !== undefined && state?.origin !== originId",
    replace: "false",
    test: RESTORE,
  },
  {
    rule: "store",
    name: "restore-joins-the-replaced-lineage",
    file: `${NODE}/waiting-node.ts`,
    find: "reservation?.restore?.replaces ?? []",
    replace: '["none"]',
    test: RESTORE,
  },
  {
    rule: "store",
    name: "founding-blank-node-ignores-callers",
    file: `${NODE}/waiting-node.ts`,
    find: "void {\n    this.#options.search.addAddress(address);",
    replace: "void {",
    test: INIT,
  },
  {
    rule: "store",
    name: "founding-init-founds-without-all-nodes",
    file: `${WIRE}/init-plan.ts`,
    find: "founders.length < members.length",
    replace: "false",
    test: INIT,
  },
  {
    rule: "store",
    name: "founding-init-never-raises-its-ballot",
    file: `${WIRE}/init-plan.ts`,
    find: "acceptedReservation.ballot + 1",
    replace: "acceptedReservation.ballot",
    test: INIT,
  },
  {
    rule: "store",
    name: "founding-live-member-is-replaced",
    file: `${MEMBERS}/join-handler.ts`,
    find: "transport.contact(id).lastContactMs ?? Infinity",
    replace: "Infinity",
    test: JOINING,
  },
  {
    rule: "store",
    name: "founding-silence-before-the-term-counts",
    file: `${MEMBERS}/join-handler.ts`,
    find: "Math.min(monitoredMs, ",
    replace: "Math.min(Infinity, ",
    test: JOINING,
  },
  {
    rule: "store",
    name: "founding-returning-member-is-replaced",
    file: `${MEMBERS}/join-handler.ts`,
    find: "!this.#isUnresponsive(change.id)",
    replace: "false",
    test: JOINING,
  },
  {
    rule: "store",
    name: "founding-leftover-learner-stays",
    file: `${MEMBERS}/join-handler.ts`,
    find: "leftoverLearnerId !== undefined",
    replace: "false",
    test: JOINING,
  },
  {
    rule: "store",
    name: "founding-join-is-not-resumed",
    file: `${NODE}/joiner.ts`,
    find: "this.#loop.start();",
    replace: "",
    test: JOINING,
  },
  {
    rule: "store",
    name: "founding-learner-successor-is-promoted",
    file: `${MEMBERS}/join-handler.ts`,
    find: "staysLearner || staging.includes(id)",
    replace: "staging.includes(id)",
    test: JOINING,
  },
];
