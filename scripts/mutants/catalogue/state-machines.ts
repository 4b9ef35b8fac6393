import type { Mutant } from "../mutant.ts";

const SOURCE = "packages/node/src";
const SIMULATED = { rule: "store", test: "packages/sim/test/state-machines.slow.test.ts" } as const;
/** The simulation finds these too, but some only after more runs than its test makes. */
const KEY_READS = {
  rule: "store",
  test: "packages/node/test/state-machines/key-reads.test.ts",
} as const;

/** It loses nothing, but one timer ends the handlers' process for ever. */
export const FATAL_TIMER_MUTANT: Mutant = {
  ...SIMULATED,
  name: "fatal-timer-stays-due",
  file: `${SOURCE}/service/state-machine/command-evaluator.ts`,
  find: "timer.hasEnded = true;",
  replace: "",
};

/** Mutants of `defineStateMachine` that give wrong results, which its simulation must catch. */
export const UNSAFE_STATE_MACHINE_MUTANTS: readonly Mutant[] = [
  {
    ...SIMULATED,
    name: "effects-apply-to-any-base",
    file: `${SOURCE}/kv/machine/logged-machine.ts`,
    find: "base === this.#version && ",
    replace: "",
  },
  {
    ...SIMULATED,
    name: "compaction-drops-later-effects",
    file: `${SOURCE}/service/state-machine/journal-merger.ts`,
    find: "journal.replaceImage(image, end)",
    replace: "journal.replaceImage(image, journal.end)",
  },
  {
    ...SIMULATED,
    name: "uncommitted-draft-is-reused",
    file: `${SOURCE}/service/state-machine/state-copy.ts`,
    find: "(!isCommitted || this.#isBusy)",
    replace: "this.#isBusy",
  },
  {
    ...SIMULATED,
    name: "timer-runs-twice",
    file: `${SOURCE}/handlers/calls/call-runner.ts`,
    find: "if (timerId !== null) scope?.removeTimer(timerId);",
    replace: "if (timerId !== null && (terms?.index ?? 0) % 8 > 0) scope?.removeTimer(timerId);",
  },
  {
    ...SIMULATED,
    name: "failed-timer-is-dropped",
    file: `${SOURCE}/handlers/calls/call-runner.ts`,
    find: 'if (status === "refused") scope.removeTimer(id);',
    replace: "if (status !== null) scope.removeTimer(id);",
  },
  {
    ...SIMULATED,
    name: "first-death-blames-a-neighbour",
    file: `${SOURCE}/handlers/parent/suspects.ts`,
    find: 'return { kind: "stateLost" };',
    replace:
      'return batch.calls.length > 0 ? { kind: "interrupted", position: 0, reason } : { kind: "stateLost" };',
  },
  {
    ...SIMULATED,
    name: "equal-timers-run-by-id",
    file: `${SOURCE}/handlers/timers/timer-index.ts`,
    find: "a.serial < b.serial",
    replace: "a.id < b.id",
  },
  {
    ...SIMULATED,
    name: "key-without-its-effects",
    file: `${SOURCE}/handlers/calls/call-runner.ts`,
    find: "thrown = error;\n        scope = null;",
    replace: "thrown = error;",
  },
  {
    ...SIMULATED,
    name: "running-draft-is-reused",
    file: `${SOURCE}/service/state-machine/state-copy.ts`,
    find: "(!isCommitted || this.#isBusy)",
    replace: "!isCommitted",
    test: "packages/node/test/state-machines/availability.slow.test.ts",
  },
];

/** Each lets another write come between a command's reads of keys and its outcome. */
export const KEY_ORDER_MUTANTS: readonly Mutant[] = [
  {
    ...KEY_READS,
    name: "batched-write-follows-the-barrier",
    file: `${SOURCE}/service/state-machine/write-order.ts`,
    find: "this.#path.writes.flush();",
    replace: "",
  },
  {
    rule: "store",
    test: "packages/node/test/state-machines/reload.test.ts",
    name: "drafts-keep-the-first-prefixes",
    file: `${SOURCE}/service/state-machine/command-evaluator.ts`,
    find: "beginDraft(this.#processes.keyPrefixes)",
    replace: "beginDraft((this.firstPrefixes ??= this.#processes.keyPrefixes))",
  },
  // Ending the chain that early would only cost a load of the state, because an ended chain proposes
  // nothing again. Here it goes on, so an abandoned outcome is proposed again behind the writes.
  {
    ...KEY_READS,
    name: "writes-released-once-outcomes-are-proposed",
    file: `${SOURCE}/service/state-machine/command-evaluator.ts`,
    find: "if (this.#running.length === 0 && chain.isCommitted) chain.end();",
    replace: `if (this.#running.length > 0) return;
      this.order.endDraft();
      this.order.isAwaited = true;
      if (chain.isCommitted) chain.end();`,
  },
  {
    ...KEY_READS,
    name: "expiry-ignores-the-draft",
    file: `${SOURCE}/maintenance/housekeeper.ts`,
    find: "this.#node.router?.writeOrder?.sparedPrefixes ?? []",
    replace: "[]",
  },
  {
    ...KEY_READS,
    name: "revocation-ignores-the-draft",
    file: `${SOURCE}/service/state-machine/write-order.ts`,
    find: 'if (request.type !== "LeaseRevoke") return false;',
    replace: "if (request.type !== null) return false;",
  },
];

/** It loses nothing, but an idle draft keeps its module's expired keys for ever. */
export const SPARED_LEASE_MUTANT: Mutant = {
  ...KEY_READS,
  name: "spared-lease-never-ends",
  file: `${SOURCE}/service/state-machine/write-order.ts`,
  find: "this.#expireLeases = propose;\n    this.#askToEnd();",
  replace: "this.#expireLeases = propose;",
};

export const STATE_MACHINE_MUTANTS: readonly Mutant[] = [
  ...UNSAFE_STATE_MACHINE_MUTANTS,
  ...KEY_ORDER_MUTANTS,
  SPARED_LEASE_MUTANT,
  FATAL_TIMER_MUTANT,
  // Only a switch between a draft's barrier and its first batch shows it.
  {
    rule: "store",
    name: "draft-outlives-its-version",
    file: `${SOURCE}/service/state-machine/command-evaluator.ts`,
    find: "isOfOldVersion || ",
    replace: "",
    test: "packages/node/test/state-machines/reload.test.ts",
  },
  // These show only if several members keep failing to run the module, which no simulated run does.
  {
    rule: "store",
    name: "failing-leaders-hand-over-in-a-circle",
    file: "packages/node/src/maintenance/unfit-leader-hand-over.ts",
    find: " && peer.stateMachineActivity?.failure === undefined",
    replace: "",
    test: "packages/node/test/state-machines/failures.slow.test.ts",
  },
  {
    rule: "store",
    name: "failing-followers-exit-together",
    file: "packages/node/src/service/state-machine/overwhelmed-follower-exit.ts",
    find: "id > identity.nodeId",
    replace: "id !== identity.nodeId",
    test: "packages/node/test/service/overwhelmed-follower-exit.test.ts",
  },
];
