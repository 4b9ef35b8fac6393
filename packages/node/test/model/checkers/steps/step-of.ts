import type {
  AppendEntries,
  AppendEntriesReply,
  InstallSnapshot,
  PreVote,
  RequestVote,
} from "@quorate/wire";
import { configurationOf } from "@quorate/wire";
import type { RaftConfig, RaftView } from "../../../../src/raft/index.ts";
import { RAFT_DEFAULTS } from "../../../../src/raft/index.ts";
import type { Step, ClusterKnowledge } from "../../../../src/lab/model/checkers/steps/step.ts";
import * as messages from "../../../harness/hand-driven/server-under-test.ts";
import { viewOf } from "../view-of.ts";

export const CONFIG: RaftConfig = { ...RAFT_DEFAULTS, nodeId: "n1" };

/**
 * A step of n1 that changes only `changes`. `referencedTerm` is the term of the entry that the step's
 * message refers to.
 */
export function stepOf(
  before: Partial<RaftView>,
  changes: Partial<RaftView> = {},
  referencedTerm: number | null = null,
): Step {
  return {
    node: "n1",
    config: CONFIG,
    input: { kind: "other" },
    before: viewOf(before),
    after: viewOf({ ...before, ...changes }),
    referencedTerm,
  };
}

/** Nothing is lost, nobody voted, and the members are those of the view. */
export const WORLD: ClusterKnowledge = {
  committedConfigurationAt: () => viewOf({}).configuration,
  hasLostEntries: () => false,
  voteOf: () => null,
};

export function requestVote(changes: Partial<RequestVote> = {}): RequestVote {
  return { ...messages.requestVote("n2", 1, [5, 1]), ...changes };
}

export function preVote(changes: Partial<PreVote> = {}): PreVote {
  return { ...messages.preVote("n2", 2, [5, 1]), ...changes };
}

export function appendEntries(changes: Partial<AppendEntries> = {}): AppendEntries {
  return messages.appendAfter(1, [5, 1], [], { round: 3, ...changes });
}

export function refusal(changes: Partial<AppendEntriesReply> = {}): AppendEntriesReply {
  const conflict = { success: false, prevLogIndex: 5, conflictIndex: 3 };
  return messages.appendReply({ term: 1, ...conflict, round: 3, ...changes });
}

export function installSnapshot(changes: Partial<InstallSnapshot> = {}): InstallSnapshot {
  return {
    type: "InstallSnapshot",
    term: 1,
    leaderId: "n2",
    lastIncludedIndex: 5,
    lastIncludedTerm: 1,
    configuration: configurationOf({ voters: ["n1", "n2", "n3"] }),
    configurationIndex: 0,
    snapshotId: "s",
    totalBytes: 10,
    offset: 0,
    data: new Uint8Array(10),
    done: true,
    ...changes,
  };
}
