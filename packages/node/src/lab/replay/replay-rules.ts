import type { NodeId, RaftMessage, Term } from "@quorate/wire";
import { messageOf, type Row } from "@quorate/wire/trace";
import { checkState, checkTransition, hasQuorum, isAsUpToDate } from "../../raft/index.ts";
import { checkPersistedStep } from "../model/checkers/steps/commit-rules.ts";
import {
  checkAppendEntriesStep,
  checkReplyStep,
} from "../model/checkers/steps/replication-rules.ts";
import { requireRule, type Step, type TermAt } from "../model/checkers/steps/step.ts";
import { checkPreVoteStep } from "../model/checkers/steps/vote-rules.ts";
import type { CoreReplay } from "./core-replay.ts";

/**
 * Checks Raft's invariants while a recorded trace is replayed. It reuses the simulator's checks. A
 * trace can begin long after the node started, so checks that need the node's earlier history are
 * left out.
 */
export class ReplayRules {
  readonly #leadersByTerm = new Map<Term, NodeId>();

  /** Like {@link CoreReplay.step}, but throws if the core breaks a rule. */
  step(replay: CoreReplay, input: Row, recordedEffects: readonly Row[]): Row[] {
    const { core, config } = replay;
    const termAt: TermAt = (index) => core.termAt(index);
    const before = core.view();
    const message = input[0] === "receive" ? messageOf(input.slice(2)) : null;
    const termAtPrevLogIndex =
      message?.type === "AppendEntries" ? termAt(message.prevLogIndex) : null;
    const effects = replay.step(input, recordedEffects);
    const after = core.view();
    const step: Step = {
      node: config.nodeId,
      config,
      input: { kind: "other" },
      before,
      after,
      referencedTerm: termAtPrevLogIndex,
    };
    checkState(core, after);
    checkTransition(before, after);
    checkCommit(step, String(input[1]), message, termAt);
    if (input[0] === "persisted") checkPersistedStep(step, termAt);
    if (message !== null && input[1] !== step.node) {
      checkMessage(step, String(input[1]), message, termAt);
    }
    if (after.role === "leader") this.#checkElectionSafety(step.node, after.currentTerm);
    return effects;
  }

  #checkElectionSafety(id: NodeId, term: Term): void {
    const knownLeader = this.#leadersByTerm.get(term) ?? id;
    requireRule(
      knownLeader === id,
      () => `${knownLeader} and ${id} both lead term ${term} (Raft §5.2)`,
    );
    this.#leadersByTerm.set(term, id);
  }
}

/** A leader commits only an entry of its own term that a majority has stored (Raft §5.4.2). */
function checkCommit(
  { node, before, after }: Step,
  from: NodeId,
  message: RaftMessage | null,
  termAt: TermAt,
): void {
  const index = after.commitIndex;
  if (
    before.role !== "leader" ||
    after.currentTerm !== before.currentTerm ||
    index === before.commitIndex
  ) {
    return;
  }
  const hasEntry = (id: NodeId): boolean =>
    (id === node && after.durableIndex >= index) ||
    (id === from && message?.type === "AppendEntriesReply" && message.matchIndex >= index) ||
    before.peers.some((peer) => peer.id === id && peer.matchIndex >= index);
  requireRule(
    hasQuorum(before.configuration, hasEntry),
    () => `${node} committed entry ${index} without a majority (Raft §5.3)`,
  );
  requireRule(
    termAt(index) === after.currentTerm,
    () =>
      `${node} committed entry ${index} from an earlier term by counting replicas (Raft §5.4.2)`,
  );
}

function checkMessage(step: Step, from: NodeId, message: RaftMessage, termAt: TermAt): void {
  const { before, after, node } = step;
  if (message.type === "AppendEntries") checkAppendEntriesStep(step, from, message);
  if (message.type === "PreVote") checkPreVoteStep(step, message);
  if (message.type === "AppendEntriesReply") {
    // A trace does not show whether other nodes lost data, so assume that they may have.
    checkReplyStep(step, from, message, { world: { hasLostEntries: () => true }, termAt });
  }
  const isNewVote = after.votedFor !== before.votedFor || after.currentTerm !== before.currentTerm;
  if (message.type === "RequestVote" && isNewVote && after.votedFor === from) {
    requireRule(
      isAsUpToDate(
        { index: message.lastLogIndex, term: message.lastLogTerm },
        { index: before.lastLogIndex, term: before.lastLogTerm },
      ),
      () => `${node} voted for ${from}, whose log is less up to date than its own (Raft §5.4.1)`,
    );
  }
}
