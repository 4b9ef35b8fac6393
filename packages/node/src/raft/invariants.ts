import { assert } from "./assert.ts";
import { isVoter } from "./quorum.ts";
import type { PeerView, RaftCore, RaftView } from "./raft-core.ts";

/** Number of entries at the end of the log that are checked after a step. */
const CHECKED_TAIL_ENTRIES = 16;

/**
 * Checks the invariants that must hold after the core has handled any input, and throws an
 * InvariantError if one is broken. `view` is a read-only copy of the core's state. A caller that
 * already has a current copy can pass it in.
 */
export function checkState(core: RaftCore, view: RaftView = core.view()): void {
  checkIndexAndTermOrder(view);
  checkRole(view);
  checkMembers(view);
  for (const peer of view.peers) checkPeer(view, peer);
  checkLogTail(core, view);
}

/**
 * Checks the invariants that relate an earlier and a later state of the same server process.
 *
 * One invariant is that `voteFloor` can be set only at startup. If corruption has truncated a
 * server's log, `voteFloor` records where the log used to end. The server then votes only for
 * candidates whose logs reach that point.
 */
export function checkTransition(before: RaftView, after: RaftView): void {
  assert(after.currentTerm >= before.currentTerm, "currentTerm decreased (Raft §5.1)");
  assert(after.commitIndex >= before.commitIndex, "commitIndex decreased (Raft Figure 2)");
  assert(after.lastApplied >= before.lastApplied, "lastApplied decreased (Raft Figure 2)");
  assert(after.firstLogIndex >= before.firstLogIndex, "firstLogIndex decreased (Raft §7)");
  assert(after.snapshotIndex >= before.snapshotIndex, "snapshotIndex decreased (Raft §7)");
  const hasNoNewVoteFloor = before.voteFloor !== null || after.voteFloor === null;
  assert(hasNoNewVoteFloor, "a vote floor was set after startup");
  checkMembersTransition(before, after);
  if (after.currentTerm === before.currentTerm) checkSameTerm(before, after);
  if (after.lastLogIndex < before.lastLogIndex) {
    assert(after.lastLogIndex >= before.commitIndex, "a committed entry was truncated (Raft §5.4)");
  }
}

function checkSameTerm(before: RaftView, after: RaftView): void {
  if (before.votedFor !== null) {
    assert(after.votedFor === before.votedFor, "votedFor changed within a term (Raft §5.2)");
  }
  if (before.leaderId !== null && after.leaderId !== null) {
    assert(after.leaderId === before.leaderId, "a term has two leaders (Raft §5.2)");
  }
  if (before.role !== "leader" || after.role !== "leader") return;
  assert(after.lastLogIndex >= before.lastLogIndex, "a leader truncated its log (Raft §5.3)");
  const keepsConfiguration = after.configurationIndex >= before.configurationIndex;
  assert(keepsConfiguration, "a leader reverted to an earlier configuration (Raft §6)");
  for (const peer of after.peers) {
    const matchBefore = before.peers.find(({ id }) => id === peer.id)?.matchIndex ?? 0;
    // 0 means that the follower has reported the loss of its log.
    const isValid = peer.matchIndex >= matchBefore || peer.matchIndex === 0;
    assert(isValid, `matchIndex of ${peer.id} decreased within a term`);
  }
}

/**
 * Checks that committed membership is never undone:
 * - The configuration is not rolled back.
 * - The ids of removed servers stay in the `retired` list.
 * - `origin`, the unique id that the cluster committed after its bootstrap, does not change.
 */
function checkMembersTransition(before: RaftView, after: RaftView): void {
  const keepsOrigin = before.origin === null || before.origin.id === after.origin?.id;
  assert(keepsOrigin, "the cluster's origin changed after it was committed");
  if (before.configurationIndex > before.commitIndex) return;
  const keepsConfiguration = after.configurationIndex >= before.configurationIndex;
  assert(keepsConfiguration, "a committed configuration was rolled back (Raft §6)");
  const hasLostRetiredId = before.configuration.retired.some(
    (id) => !after.configuration.retired.includes(id),
  );
  assert(!hasLostRetiredId, "a removed server's id is no longer retired");
}

/** Checks that the member lists are consistent. `staging` lists the learners that await promotion. */
function checkMembers(view: RaftView): void {
  const { voters, votersOutgoing, learners, staging, retired } = view.configuration;
  assert(view.configurationIndex <= view.lastLogIndex, "configurationIndex exceeds lastLogIndex");
  assert(!learners.some((id) => isVoter(view.configuration, id)), "a learner is also a voter");
  assert(!staging.some((id) => !learners.includes(id)), "a staging member is not a learner");
  const hasRetiredMember = retired.some((id) =>
    [voters, votersOutgoing, learners].some((members) => members.includes(id)),
  );
  assert(!hasRetiredMember, "a retired id is a member");
}

function checkIndexAndTermOrder(view: RaftView): void {
  assert(view.firstLogIndex <= view.lastLogIndex + 1, "firstLogIndex exceeds lastLogIndex + 1");
  assert(view.lastApplied <= view.commitIndex, "lastApplied exceeds commitIndex (Raft §5.3)");
  assert(view.commitIndex <= view.lastLogIndex, "commitIndex exceeds lastLogIndex (Raft §5.3)");
  assert(view.durableIndex <= view.lastLogIndex, "durableIndex exceeds lastLogIndex");
  assert(view.snapshotIndex <= view.lastApplied, "snapshotIndex exceeds lastApplied (Raft §7)");
  assert(
    view.firstLogIndex <= view.snapshotIndex + 1,
    "entries are missing between the snapshot and the log (Raft §7)",
  );
  assert(view.lastLogTerm <= view.currentTerm, "lastLogTerm exceeds currentTerm");
}

function checkRole(view: RaftView): void {
  const isCampaigning = view.role === "candidate" || view.role === "preCandidate";
  assert(isCampaigning === (view.votesGranted !== null), "votesGranted does not match the role");
  const isFollowerIfLogDamaged = view.voteFloor === null || view.role === "follower";
  assert(
    isFollowerIfLogDamaged,
    "a server that may have lost acknowledged entries is not a follower",
  );
  if (isCampaigning) assert(view.leaderId === null, "a campaigning server has a leaderId");
  if (view.role === "candidate") {
    assert(view.votedFor !== null, "a candidate has not voted for itself");
  }
  assert(
    view.role === "leader" || view.peers.length === 0,
    "a server other than the leader tracks nextIndex and matchIndex",
  );
}

function checkPeer(view: RaftView, peer: PeerView): void {
  assert(peer.matchIndex < peer.nextIndex, `${peer.id}: matchIndex is not below nextIndex`);
  assert(peer.matchIndex <= view.lastLogIndex, `${peer.id}: matchIndex exceeds lastLogIndex`);
  assert(peer.nextIndex <= view.lastLogIndex + 1, `${peer.id}: nextIndex exceeds lastLogIndex + 1`);
  if (peer.state === "probe") {
    assert(
      peer.inFlightMessages === 0,
      `${peer.id}: the in-flight window is not empty while probing`,
    );
  }
}

function checkLogTail(core: RaftCore, view: RaftView): void {
  const fromIndex = Math.max(view.firstLogIndex, view.lastLogIndex - CHECKED_TAIL_ENTRIES);
  let termBefore = core.termAt(fromIndex - 1) ?? 0;
  for (let index = fromIndex; index <= view.lastLogIndex; index += 1) {
    const entry = core.entryAt(index);
    const mayBeOnDisk = index <= Math.min(view.commitIndex, view.durableIndex);
    assert(
      entry === null ? mayBeOnDisk : entry.index === index,
      `entry ${index} is missing or has the wrong index`,
    );
    const term = entry?.term ?? core.termAt(index) ?? 0;
    assert(term >= termBefore, `the term decreases at entry ${index} (Raft §5.3)`);
    termBefore = term;
  }
  if (view.role === "leader") {
    assert(view.lastLogTerm === view.currentTerm, "a leader has no entry of its own term");
    assert(view.votedFor !== null, "a leader has not voted for itself (Raft §5.2)");
  }
}
