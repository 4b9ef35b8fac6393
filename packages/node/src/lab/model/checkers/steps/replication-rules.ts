import type {
  AppendEntries,
  AppendEntriesReply,
  InstallSnapshotReply,
  LogIndex,
  NodeId,
  Term,
} from "@quorate/wire";
import type { PeerView, RaftView } from "../../../../raft/index.ts";
import { checkLeaderCommits } from "./commit-rules.ts";
import type { ExpectedReply } from "./expected-replies.ts";
import type { Step, PendingStep, ClusterKnowledge, TermAt } from "./step.ts";
import { requireRule } from "./step.ts";
import { entrySizeBytes, UNAPPLIED_MAX_BYTES } from "../../../../raft/index.ts";

/**
 * Whether this server must accept `from` as its leader, on receiving a message with this `term`
 * (Raft §5.2). `before` is the server's state before it handles the message.
 */
export function acceptsSenderAsLeader(
  { before }: PendingStep,
  from: NodeId,
  { term }: { readonly term: Term },
): boolean {
  if (term !== before.currentTerm) return term > before.currentTerm;
  return before.role !== "leader" && (before.leaderId === null || before.leaderId === from);
}

/**
 * The expected reply to AppendEntries (Raft Figure 2). Null if this server knows of a different
 * leader in the sender's term.
 * `step.referencedTerm` is the term of this server's own entry at `prevLogIndex`. In the result,
 * `throttledMatchIndex` is a lower `matchIndex` that a follower may report to slow the leader down.
 */
export function expectedAppendEntriesReply(
  step: PendingStep & { readonly unappliedBytes?: number },
  from: NodeId,
  request: AppendEntries,
  termAt: TermAt,
): ExpectedReply | null {
  const { before, referencedTerm, unappliedBytes = 0 } = step;
  const { prevLogIndex, round, entries } = request;
  const baseReply = { type: "AppendEntriesReply", to: from, prevLogIndex, round } as const;
  const rejection = { ...baseReply, success: false, matchIndex: 0, isRequired: true };
  if (request.term < before.currentTerm) {
    // The request is from an earlier term, but the reply carries the current term. The sender may
    // have become the leader of the current term meanwhile, and could think that one of its new
    // requests was rejected. To prevent that, the reply omits the conflict hint (the index from
    // which the leader should retry).
    return { ...rejection, term: before.currentTerm, conflictTerm: null, conflictIndexMax: 0 };
  }
  if (!acceptsSenderAsLeader(step, from, request)) return null;
  const { term } = request;
  if (!prevEntryMatches(step, request)) {
    const conflictTerm = prevLogIndex > before.lastLogIndex ? null : referencedTerm;
    const conflictIndexMax = highestValidHint(step, prevLogIndex, termAt);
    return { ...rejection, term, conflictTerm, conflictIndexMax };
  }
  // A heartbeat reply covers only what is already durable, so it need not wait for the disk.
  const matchIndex =
    entries.length === 0
      ? Math.min(prevLogIndex, before.durableIndex)
      : prevLogIndex + entries.length;
  const noConflict = { conflictTerm: null, conflictIndexMax: 0 };
  const unappliedBytesAfterAppend = entries.reduce(
    (sum, entry) => sum + entrySizeBytes(entry),
    unappliedBytes,
  );
  const isBehindInApplying = unappliedBytesAfterAppend > UNAPPLIED_MAX_BYTES;
  const backpressure = isBehindInApplying
    ? { throttledMatchIndex: Math.min(matchIndex, before.lastApplied) }
    : {};
  return {
    ...baseReply,
    ...noConflict,
    ...backpressure,
    term,
    success: true,
    matchIndex,
    isRequired: false,
  };
}

/**
 * "If an existing entry conflicts with a new one, delete the existing entry and all that follow it"
 * (Raft Figure 2). Returns the index at which an accepted request truncates the log, or null.
 */
export function truncationIndex(
  { before }: PendingStep,
  { entries }: AppendEntries,
  termAt: TermAt,
): LogIndex | null {
  for (const { index, term } of entries) {
    if (index > before.lastLogIndex) return null;
    const existingTerm = termAt(index);
    if (existingTerm !== null && existingTerm !== term) return index;
  }
  return null;
}

/**
 * A message from the leader resets the election timer (Raft §5.2) and advances the commit index.
 */
export function checkAppendEntriesStep(step: Step, from: NodeId, request: AppendEntries): void {
  if (!acceptsSenderAsLeader(step, from, request)) return;
  checkLeaderContact(step, from);
  const { node, before, after } = step;
  const lastNewIndex = request.prevLogIndex + request.entries.length;
  const impliedCommitIndex = prevEntryMatches(step, request)
    ? Math.min(request.leaderCommit, lastNewIndex)
    : 0;
  const commitIndex = Math.max(before.commitIndex, impliedCommitIndex);
  requireRule(
    after.commitIndex === commitIndex,
    () =>
      `${node} has commit index ${after.commitIndex}; the message from ${from} implies ` +
      `${commitIndex}`,
  );
}

/** Any message from the leader resets the election timer (Raft §5.2). */
export function checkLeaderContact({ node, after }: Step, from: NodeId): void {
  requireRule(
    after.role === "follower" &&
      after.leaderId === from &&
      after.electionTicksLeft === after.electionTimeoutTicks,
    () => `${node} heard from its leader ${from}, but did not reset its election timer`,
  );
}

/** Checks how a leader handles an AppendEntries reply (Raft §5.3). */
export function checkReplyStep(
  step: Step,
  from: NodeId,
  reply: AppendEntriesReply,
  {
    world,
    termAt,
  }: { readonly world: Pick<ClusterKnowledge, "hasLostEntries">; readonly termAt: TermAt },
): void {
  const { node, before, after } = step;
  const peerBefore = peerOf(before, from);
  if (peerBefore === null || reply.term > before.currentTerm) return;
  if (reply.term < before.currentTerm || isForEarlierTerm(reply)) {
    checkReplyIgnored(step, from);
    return;
  }
  const peer = peerOf(after, from);
  if (reply.success) {
    if (isForCurrentLeader(before, reply)) checkAcknowledgementHandled(step, from, reply, termAt);
    return;
  }
  if (peer === null) return;
  // Figure 2: matchIndex increases monotonically.
  requireRule(
    peer.matchIndex >= peerBefore.matchIndex || world.hasLostEntries(from),
    () => `${node} forgot that ${from} has stored the log up to ${peerBefore.matchIndex}`,
  );
  if (hasUsableHint(before, peerBefore, reply)) checkNextIndex(node, peer, reply, termAt);
}

/** Checks how a leader handles the reply to a snapshot chunk (Raft §7). */
export function checkChunkReplyStep(step: Step, from: NodeId, reply: InstallSnapshotReply): void {
  const { currentTerm } = step.before;
  const isForChunkOfEarlierTerm = reply.term === currentTerm && reply.lastIncludedIndex === 0;
  if (reply.term < currentTerm || isForChunkOfEarlierTerm) checkReplyIgnored(step, from);
}

/**
 * Checks that the leader ignored a reply to a request from an earlier term. Such a reply must not
 * even count as contact with the follower (Raft dissertation §6.2).
 */
function checkReplyIgnored({ node, before, after }: Step, from: NodeId): void {
  const peerBefore = peerOf(before, from);
  if (peerBefore === null) return;
  const peer = peerOf(after, from);
  requireRule(
    peer !== null &&
      isSameProgress(peerBefore, peer) &&
      after.confirmedRound === before.confirmedRound,
    () => `${node} acted in term ${before.currentTerm} on a reply of ${from} from an earlier term`,
  );
}

/**
 * Whether the reply answers a request from an earlier term. A follower signals that by rejecting
 * the request without a conflict hint.
 */
export function isForEarlierTerm({ success, conflictIndex }: AppendEntriesReply): boolean {
  return !success && conflictIndex === 0;
}

/**
 * Checks that the leader resets replication to a follower whose process has exited: the follower
 * returns to the `probe` state, with no messages in flight. The check is skipped with
 * `plainElections`, a mode in which failures are detected only by timeouts, as in the Raft paper.
 */
export function checkPeerDown({ node, config, before, after }: Step, id: NodeId): void {
  if (config.plainElections === true) return;
  if (peerOf(before, id) === null || after.role !== "leader") return;
  const peer = peerOf(after, id);
  requireRule(
    peer !== null &&
      peer.state === "probe" &&
      peer.nextIndex === peer.matchIndex + 1 &&
      peer.inFlightMessages === 0 &&
      !peer.recentlyActive,
    () => `${node} did not reset replication to ${id}, whose process has exited`,
  );
}

/**
 * The highest valid conflict hint, which is the index from which a follower asks the leader to
 * retry (Raft §5.3). If the follower's log is too short, that is just past its end. Otherwise it is
 * the first uncommitted entry of the conflicting term. Only that term's entries are scanned.
 */
function highestValidHint(
  { before, referencedTerm }: PendingStep,
  prevLogIndex: LogIndex,
  termAt: TermAt,
): LogIndex {
  if (prevLogIndex > before.lastLogIndex) return before.lastLogIndex + 1;
  let hintIndex = prevLogIndex;
  while (hintIndex - 1 > before.commitIndex && termAt(hintIndex - 1) === referencedTerm) {
    hintIndex--;
  }
  return hintIndex;
}

/** A follower's acknowledgement immediately updates matchIndex and the commit index (Figure 2). */
function checkAcknowledgementHandled(
  step: Step,
  from: NodeId,
  reply: AppendEntriesReply,
  termAt: TermAt,
): void {
  const { node, before, after } = step;
  const peer = peerOf(after, from);
  requireRule(
    peer === null || peer.matchIndex >= reply.matchIndex,
    () => `${node} ignored that ${from} has stored the log up to ${reply.matchIndex}`,
  );
  checkLeaderCommits(step, termAt, (id) => {
    const matchIndexBefore = peerOf(before, id)?.matchIndex ?? 0;
    return id === from ? Math.max(matchIndexBefore, reply.matchIndex) : matchIndexBefore;
  });
}

/**
 * The consistency check of AppendEntries (Raft §5.3). `referencedTerm` is the term of this node's
 * own entry at `prevLogIndex`. A compacted entry is committed, so it always matches.
 */
function prevEntryMatches(
  { before, referencedTerm }: PendingStep,
  request: AppendEntries,
): boolean {
  if (request.prevLogIndex < before.firstLogIndex - 1) return true;
  return referencedTerm === request.prevLogTerm;
}

/** Whether this can be a reply to something that the leader sent since its election. */
function isForCurrentLeader(view: RaftView, reply: AppendEntriesReply): boolean {
  const { lastLogIndex, round } = view;
  const { matchIndex, prevLogIndex } = reply;
  return reply.round <= round && prevLogIndex <= lastLogIndex && matchIndex <= lastLogIndex;
}

/**
 * Whether the leader must act on the conflict hint in this rejection. False if the rejection is out
 * of date, or if the follower is being sent a snapshot.
 */
function hasUsableHint(view: RaftView, peer: PeerView, reply: AppendEntriesReply): boolean {
  const { state, nextIndex, matchIndex } = peer;
  if (!isForCurrentLeader(view, reply)) return false;
  if (state === "snapshot" || reply.prevLogIndex <= matchIndex) return false;
  return state === "replicate" || reply.prevLogIndex === nextIndex - 1;
}

/**
 * After a rejection, the leader must move `nextIndex` back by a whole term, not by one entry (Raft
 * §5.3). The next probe is at the follower's conflict hint, or just after an entry of the
 * follower's conflicting term.
 */
function checkNextIndex(
  node: NodeId,
  { id, matchIndex, nextIndex }: PeerView,
  { conflictIndex, conflictTerm }: AppendEntriesReply,
  termAt: TermAt,
): void {
  if (nextIndex <= Math.max(1, conflictIndex) || nextIndex === matchIndex + 1) return;
  const prevLogTerm = termAt(nextIndex - 1);
  requireRule(
    conflictTerm !== null && prevLogTerm !== null && prevLogTerm <= conflictTerm,
    () => `${node} probes ${id} at ${nextIndex}, although its hint was ${conflictIndex}`,
  );
}

function peerOf({ peers }: RaftView, id: NodeId): PeerView | null {
  return peers.find((peer) => peer.id === id) ?? null;
}

function isSameProgress(a: PeerView, b: PeerView): boolean {
  return (
    a.matchIndex === b.matchIndex &&
    a.nextIndex === b.nextIndex &&
    a.state === b.state &&
    a.inFlightMessages === b.inFlightMessages &&
    a.silentTicks === b.silentTicks
  );
}
