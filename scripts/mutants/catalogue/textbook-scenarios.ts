import type { Mutant } from "../mutant.ts";

type SourceEdit = Omit<Mutant, "rule" | "test">;

/**
 * For each textbook scenario S1 to S33 in docs/internals/raft-rules.md, the name of the edit that
 * breaks it.
 */
const EDIT_BY_SCENARIO: Readonly<Record<`S${string}`, string>> = {
  S1: "candidate-ignores-its-leader",
  S2: "earlier-terms-are-heard",
  S3: "timeouts-are-all-the-same",
  S4: "heartbeats-restart-no-timer",
  S5: "second-vote-in-a-term",
  S6: "terms-before-are-not-compared",
  S7: "vote-before-it-is-durable",
  S8a: "majority-is-everybody",
  S8b: "conflicting-entries-stay",
  S8c: "repeats-take-effect",
  S8d: "vote-without-looking-at-the-log",
  S8e: "repeats-take-effect",
  S8f: "repeats-take-effect",
  S9: "one-copy-commits",
  S10: "repeats-take-effect",
  S11: "one-copy-commits",
  S12: "conflicting-entries-stay",
  S13: "vote-without-looking-at-the-log",
  S14: "vote-without-looking-at-the-log",
  S15: "earlier-terms-commit-by-counting",
  S16: "no-loyalty",
  S17: "any-timing-will-do",
  S18: "log-is-cut-without-a-conflict",
  S19: "log-outlives-its-snapshot",
  S20: "matching-suffix-is-dropped",
  S21: "members-switch-directly",
  S22: "half-of-a-joint-commitment",
  S23a: "members-switch-directly",
  S23b: "members-stay-when-cut",
  S23c: "new-leader-leaves-a-change-open",
  S23d: "new-leader-leaves-a-change-open",
  S23e: "vote-without-looking-at-the-log",
  S24: "votes-before-it-has-caught-up",
  S25: "removed-leader-leads-on",
  S26: "no-loyalty",
  S27: "named-leader-is-not-tried",
  S28: "reads-wait-for-no-majority",
  S29: "any-age-is-fresh",
  S30: "watches-hear-nothing",
  S31: "put-shows-no-term",
  S32: "half-is-a-majority",
  S33: "every-read-is-stale",
};

/** The edits that are not shared with a mutant of a numbered rule. */
const EXTRA_EDITS: readonly SourceEdit[] = [
  {
    name: "candidate-ignores-its-leader",
    file: "packages/node/src/raft/append-entries.ts",
    find: "becomeFollower(state, request.leaderId);",
    replace: 'if (state.role === "candidate") return; becomeFollower(state, request.leaderId);',
  },
  {
    name: "earlier-terms-are-heard",
    file: "packages/node/src/raft/raft-core.ts",
    find: "this.#rejectEarlierTerm(from, message);",
    replace: "return true;",
  },
  {
    name: "heartbeats-restart-no-timer",
    file: "packages/node/src/raft/append-entries.ts",
    find: "recordLeaderContact(state);",
    replace: "",
  },
  {
    name: "terms-before-are-not-compared",
    file: "packages/node/src/raft/append-entries.ts",
    find: "state.log.termAt(request.prevLogIndex) === request.prevLogTerm",
    replace: "request.prevLogIndex <= state.log.lastIndex",
  },
  {
    name: "conflicting-entries-stay",
    file: "packages/node/src/raft/append-entries.ts",
    find: "log.termAt(entry.index) !== entry.term",
    replace: "entry.index > log.lastIndex",
  },
  {
    name: "majority-is-everybody",
    file: "packages/node/src/raft/quorum.ts",
    find: "Math.floor(voterCount / 2) + 1",
    replace: "voterCount",
  },
  {
    name: "half-is-a-majority",
    file: "packages/node/src/raft/quorum.ts",
    find: "Math.floor(voterCount / 2) + 1",
    replace: "Math.ceil(voterCount / 2)",
  },
  {
    name: "one-copy-commits",
    file: "packages/node/src/raft/quorum.ts",
    find: "if (count >= majorityOf(voters.length)) highest",
    replace: "highest",
  },
  {
    name: "any-timing-will-do",
    file: "packages/node/src/raft/raft-config.ts",
    find: "config.electionTicks >= 3 * config.heartbeatTicks",
    replace: "true",
  },
  {
    name: "log-outlives-its-snapshot",
    file: "packages/node/src/raft/install-snapshot.ts",
    find: "state.log.compactTo(Math.max(compactUpTo, state.log.beforeFirst.index));",
    replace: "",
  },
  {
    name: "matching-suffix-is-dropped",
    file: "packages/node/src/raft/install-snapshot.ts",
    find: "state.log.termAt(lastIncludedIndex) === lastIncludedTerm",
    replace: "false",
  },
  {
    name: "members-switch-directly",
    file: "packages/node/src/raft/membership.ts",
    find: "changesVoters\n    ? jointConfiguration",
    replace: "false ? jointConfiguration",
  },
  {
    name: "new-leader-leaves-a-change-open",
    file: "packages/node/src/raft/membership.ts",
    find: "appendConfiguration(state, leader, nonJointConfiguration(configuration, configuration));",
    replace:
      "if (configurations.currentIndex > leader.noopIndex) appendConfiguration(state, leader, nonJointConfiguration(configuration, configuration));",
  },
  {
    name: "named-leader-is-not-tried",
    file: "packages/client/src/connection/call.ts",
    find: "const redirect = this.#redirectTarget(reply) ??",
    replace: "const redirect =",
  },
  {
    name: "reads-wait-for-no-majority",
    file: "packages/node/src/raft/read-index.ts",
    find: "quorumValue(",
    replace: "(() => Infinity)(",
  },
  {
    name: "any-age-is-fresh",
    file: "packages/node/src/service/reads/read-requests.ts",
    find: "ageMs <= maxStalenessMs",
    replace: "true",
  },
  {
    name: "watches-hear-nothing",
    file: "packages/node/src/server/node-assembly.ts",
    find: "if (this.watches.onApplied()) this.#replyScheduler.scheduleRound();",
    replace: "",
  },
  {
    name: "put-shows-no-term",
    file: "packages/cli/src/commands/keys/put.ts",
    find: "jsonCount(result.term)",
    replace: "jsonCount(0)",
  },
  {
    name: "every-read-is-stale",
    file: "packages/node/src/service/reads/read-requests.ts",
    find: "!this.#node.readFreshness.needsReadIndex(request)",
    replace: "true",
  },
];

/**
 * One mutant per scenario, which that scenario's own tests must catch. Most reuse the edit of a
 * numbered rule.
 */
export function scenarioMutants(ruleEdits: readonly SourceEdit[]): Mutant[] {
  const edits = [...EXTRA_EDITS, ...ruleEdits];
  return Object.entries(EDIT_BY_SCENARIO).map(([row, name]) => {
    const found = edits.find((one) => one.name === name);
    if (found === undefined) throw new Error(`${row}: there is no break "${name}"`);
    const { file, find, replace } = found;
    return { rule: row as `S${string}`, name, file, find, replace };
  });
}
