import type { Mutant } from "../mutant.ts";

/** The simulator catches this one and the next too: see scripts/simulate/proof. */
export const FUTILE_LEADER_MUTANT: Mutant = {
  rule: 9,
  name: "followers-protect-a-leader-that-cannot-commit",
  file: "packages/node/src/raft/futile-leader.ts",
  find: "isWaitingForCommit(state) ?",
  replace: "false ?",
  test: "packages/node/test/raft/sick-members.test.ts",
};

export const UNWRITTEN_VOTE_MUTANT: Mutant = {
  rule: 9,
  name: "campaign-while-the-vote-is-being-written",
  file: "packages/node/src/raft/election.ts",
  find: "if (isWritingVote(state))",
  replace: "if (false)",
  test: "packages/node/test/raft/sick-members.test.ts",
};

/** Elections and terms: rules 1 to 14. */
export const ELECTION_MUTANTS: readonly Mutant[] = [
  {
    rule: 1,
    name: "vote-without-looking-at-the-log",
    file: "packages/node/src/raft/request-vote.ts",
    find: "state.log.isOtherUpToDate(candidateLastEntry)",
    replace: "true",
  },
  {
    rule: 2,
    name: "vote-before-it-is-durable",
    file: "packages/node/src/raft/request-vote.ts",
    find: "state.sendWhenDurable(from, reply, 0)",
    replace: "state.send(from, reply)",
  },
  {
    rule: 3,
    name: "own-vote-of-an-older-write",
    file: "packages/node/src/raft/election.ts",
    find: "const { durable } = state.persistence;",
    replace: "const durable = state;",
  },
  {
    rule: 4,
    name: "second-vote-in-a-term",
    file: "packages/node/src/raft/request-vote.ts",
    find: "state.votedFor !== null",
    replace: "false",
  },
  {
    rule: 5,
    name: "entries-before-their-term",
    file: "packages/node/src/raft/persistence.ts",
    find: "writesHardState ?",
    replace: "log.lastIndex < this.#firstUnsubmittedIndex ?",
  },
  {
    rule: 6,
    name: "voter-does-not-wait-for-its-candidate",
    file: "packages/node/src/raft/request-vote.ts",
    find: "resetElectionTimer(state);",
    replace: "",
  },
  {
    rule: 7,
    name: "timeouts-are-all-the-same",
    file: "packages/node/src/raft/raft-state.ts",
    find: "random.below(config.electionTicks)",
    replace: "0",
  },
  {
    rule: 8,
    name: "any-answer-is-a-pre-vote",
    file: "packages/node/src/raft/election.ts",
    find: "if (reply.preVoteTerm !== state.currentTerm + 1)",
    replace: "if (false)",
  },
  {
    rule: 9,
    name: "leader-of-an-earlier-term-is-not-answered",
    file: "packages/node/src/raft/raft-core.ts",
    find: 'message.type === "AppendEntries"',
    replace: "false",
  },
  FUTILE_LEADER_MUTANT,
  UNWRITTEN_VOTE_MUTANT,
  {
    rule: 10,
    name: "loyalty-even-against-the-leaders-wish",
    file: "packages/node/src/raft/request-vote.ts",
    find: "request.leadershipTransfer || ",
    replace: "",
  },
  {
    rule: 11,
    name: "leader-without-a-quorum-stays",
    file: "packages/node/src/raft/leader.ts",
    find: "true && !isQuorumActive(state, leader)) {",
    replace: "true && false) {",
  },
  {
    rule: 12,
    name: "everybody-campaigns",
    file: "packages/node/src/raft/raft-state.ts",
    find: "isVoter(configuration, this.nodeId)",
    replace: "true",
  },
  {
    rule: 13,
    name: "learners-refuse-to-vote",
    file: "packages/node/src/raft/request-vote.ts",
    find: "const voteGranted = ",
    replace: "const voteGranted = state.configuration.voters.includes(state.nodeId) && ",
  },
  {
    rule: 14,
    name: "single-voter-commits-unsynced",
    file: "packages/node/src/raft/leader.ts",
    find: "state.persistence.durableIndex",
    replace: "state.log.lastIndex",
  },
];
