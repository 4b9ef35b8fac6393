import type { Configuration, LogIndex, MemberAddress, NodeId, Origin, Term } from "@quorate/wire";
import { handOverOnRemoval } from "./leadership-transfer.ts";
import { Progress } from "./progress.ts";
import { allMembers, isVoter, majorityOf } from "./quorum.ts";
import type { LeaderState, RaftState } from "./raft-state.ts";
import { becomeFollower } from "./raft-state.ts";

/**
 * A "staging" learner is promoted to voter automatically once it has caught up. The leader cancels
 * the promotion if the learner is still behind after this many rounds of replication (Raft
 * dissertation §4.2.1).
 */
const CATCH_UP_ROUNDS_MAX = 10;

/**
 * The leader also cancels the promotion if the learner does not reply for this many election
 * timeouts, for example because its address is wrong.
 */
const SILENT_ELECTION_TIMEOUTS_MAX = 20;

/**
 * The desired members. The other fields of the new {@link Configuration} are derived from the
 * current configuration.
 */
export interface ConfigurationTarget {
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
  readonly staging: readonly NodeId[];
  readonly addresses: readonly MemberAddress[];
  /**
   * The replacement members that are confirmed as permanent. Defaults to the list in the current
   * configuration.
   *
   * When a node starts with an empty data directory, it can automatically rejoin under a new member
   * id, which replaces its old id. But the directory may be empty only because a volume failed to
   * mount, and the old data may come back. So the replacement is provisional until it is listed
   * here.
   */
  readonly confirmed?: readonly NodeId[];
}

/** Why a membership change was not started. Nothing has changed. */
export interface ChangeRefusal {
  readonly kind: "refused";
  /**
   * One of:
   * - `changeInProgress`: only one change may run at a time.
   * - `notReady`: this leader has committed nothing in its term, or voters that are needed have not
   *   replied to it yet.
   * - `conflict`: the configuration is not the expected one.
   * - `quorumAtRisk`: too few of the new voters are reachable.
   * - `invalid`: the new configuration would be invalid.
   */
  readonly code: "changeInProgress" | "notReady" | "conflict" | "quorumAtRisk" | "invalid";
  readonly reason: string;
}

/**
 * The result of asking for a membership change. `accepted` means that the new configuration is in
 * this leader's log and in force, but not yet committed. If it is a joint configuration, the final
 * one follows automatically.
 */
export type ChangeResult =
  | { readonly kind: "accepted"; readonly index: LogIndex; readonly term: Term }
  | { readonly kind: "notLeader"; readonly leaderId: NodeId | null }
  | ChangeRefusal;

export interface ChangeOptions {
  /**
   * The change is refused unless the current configuration has this log index. Null skips the
   * check.
   */
  readonly expectedIndex: LogIndex | null;
  /** Start even if too few of the new voters are reachable. */
  readonly force: boolean;
}

/**
 * Starts a membership change (Raft §6, Diss. ch. 4): with joint consensus if the voters change, and
 * with a single entry otherwise. It takes effect as soon as it is in the log.
 */
export function changeMembers(
  state: RaftState,
  target: ConfigurationTarget,
  options: ChangeOptions,
): ChangeResult {
  const { leader } = state;
  if (leader === null) return { kind: "notLeader", leaderId: state.leaderId };
  const refusal =
    checkLeaderState(state, leader, options) ??
    checkTarget(state.configuration, target) ??
    (options.force ? null : checkTargetQuorum(state, leader, target));
  if (refusal !== null) return refusal;
  const { configuration } = state;
  const changesVoters = !sameIds(target.voters, configuration.voters);
  const next = changesVoters
    ? jointConfiguration(configuration, target)
    : nonJointConfiguration(configuration, target);
  if (!state.configurations.isEncodable(next)) {
    return { kind: "refused", code: "invalid", reason: "an id or an address is not well-formed" };
  }
  return { kind: "accepted", ...appendConfiguration(state, leader, next) };
}

/**
 * Gives the cluster an origin, if it has none yet. An origin is a permanent, unique id that
 * distinguishes this cluster's log from the log of any other cluster. It is stored in a new
 * configuration entry that leaves the members unchanged.
 *
 * `origin.founders` lists each member with the id of its data directory. The call is refused
 * unless the list has exactly the current members
 * (docs/internals/decisions/0009-a-lineage-has-an-origin.md).
 */
export function assignOrigin(state: RaftState, origin: Origin): ChangeResult {
  const { leader, configuration } = state;
  if (leader === null) return { kind: "notLeader", leaderId: state.leaderId };
  const refusal = checkLeaderState(state, leader, { expectedIndex: null });
  if (refusal !== null) return refusal;
  const founders = origin.founders.map(({ id }) => id);
  if (configuration.origin !== undefined || !sameIds(founders, allMembers(configuration))) {
    const reason = "the cluster already has an origin, or not every member is known to support one";
    return { kind: "refused", code: "invalid", reason };
  }
  return { kind: "accepted", ...appendConfiguration(state, leader, { ...configuration, origin }) };
}

/**
 * Acts on a committed configuration (Raft §6). If it is joint, appends the final configuration,
 * even if another leader started the change. Otherwise the leader steps down if it is no longer a
 * voter.
 */
export function actOnCommittedConfiguration(state: RaftState): void {
  const { leader, configuration, configurations } = state;
  if (leader === null || configurations.currentIndex > state.commitIndex) return;
  if (configuration.votersOutgoing.length > 0) {
    appendConfiguration(state, leader, nonJointConfiguration(configuration, configuration));
  } else if (!isVoter(configuration, state.nodeId)) {
    state.observer?.changes("notVoter");
    handOverOnRemoval(state, leader);
    becomeFollower(state, null);
  }
}

/**
 * Runs on each tick of the leader. Tracks the catch-up of learners that await promotion, and
 * decides when to stop replicating to removed members.
 */
export function tickMembers(state: RaftState, leader: LeaderState): void {
  for (const progress of leader.progress.values()) {
    if (progress.departedTicks !== null) tickRemovedMember(state, leader, progress);
    else if (state.configuration.staging.includes(progress.id)) tickStagingLearner(state, progress);
    else progress.endCatchUp();
  }
}

/** Updates the leader's progress map to match the current configuration, sorted by id. */
function syncProgress(state: RaftState, leader: LeaderState): void {
  const members = new Set(state.peers());
  for (const progress of leader.progress.values()) {
    if (members.has(progress.id)) progress.departedTicks = null;
    // Keep replicating to a removed member until it learns of its removal, which it cannot find out
    // otherwise.
    else progress.departedTicks ??= 0;
  }
  for (const id of members) {
    if (!leader.progress.has(id)) leader.progress.set(id, new Progress(id, state.log.lastIndex));
  }
  leader.progress = new Map([...leader.progress].toSorted(([a], [b]) => (a < b ? -1 : 1)));
}

function checkLeaderState(
  state: RaftState,
  leader: LeaderState,
  { expectedIndex }: Pick<ChangeOptions, "expectedIndex">,
): ChangeRefusal | null {
  const { currentIndex } = state.configurations;
  if (expectedIndex !== null && expectedIndex !== currentIndex) {
    const reason = `the current configuration is entry ${currentIndex}, not the expected ${expectedIndex}`;
    return { kind: "refused", code: "conflict", reason };
  }
  if (state.commitIndex < leader.noopIndex) {
    // Until this leader commits an entry of its own term, other nodes may hold an earlier leader's
    // uncommitted configuration that could still take effect. Starting a change now is the bug in
    // Raft's membership changes that was reported in 2015.
    const reason = `the leader has not committed an entry in term ${state.currentTerm} yet`;
    return { kind: "refused", code: "notReady", reason };
  }
  if (currentIndex > state.commitIndex || state.configuration.votersOutgoing.length > 0) {
    const reason = `the change in entry ${currentIndex} is still in progress`;
    return { kind: "refused", code: "changeInProgress", reason };
  }
  if (leader.transfer !== null) {
    const reason = `leadership is being transferred to ${leader.transfer.target}`;
    return { kind: "refused", code: "changeInProgress", reason };
  }
  return null;
}

function checkTarget(current: Configuration, target: ConfigurationTarget): ChangeRefusal | null {
  const members = [...target.voters, ...target.learners];
  const reusedId = members.find((id) => current.retired.includes(id));
  const demoted = target.learners.find((id) => current.voters.includes(id));
  const reasons = [
    target.voters.length === 0 ? "a cluster needs at least one voter" : null,
    new Set(members).size < members.length ? "a member is listed twice" : null,
    target.staging.some((id) => !target.learners.includes(id))
      ? "only learners can be staged for promotion"
      : null,
    reusedId === undefined ? null : `${reusedId} was a member before, and an id cannot be reused`,
    demoted === undefined
      ? null
      : `${demoted} is a voter and cannot become a learner; remove it and add a new member`,
  ];
  const reason = reasons.find((one) => one !== null);
  return reason === undefined ? null : { kind: "refused", code: "invalid", reason };
}

/**
 * Checks that enough of the new voters are reachable to form a quorum. A voter that has not replied
 * within the last election timeout counts as unreachable.
 */
function checkTargetQuorum(
  state: RaftState,
  leader: LeaderState,
  target: ConfigurationTarget,
): ChangeRefusal | null {
  const { electionTicks } = state.config;
  const isRecentlyActive = (id: NodeId): boolean =>
    leader.progress.get(id)?.wasHeardWithin(electionTicks) === true;
  const silentVoters = target.voters.filter((id) => {
    const hasAnswered = leader.progress.get(id)?.hasAnswered === true;
    return id !== state.nodeId && !(hasAnswered && isRecentlyActive(id));
  });
  const liveCount = target.voters.length - silentVoters.length;
  const needed = majorityOf(target.voters.length);
  if (liveCount >= needed) return null;
  const awaitingFirstReply = silentVoters.filter(isRecentlyActive);
  if (liveCount + awaitingFirstReply.length >= needed) {
    // This leader was only just elected, so it cannot know yet whether these voters have failed.
    const reason = `${awaitingFirstReply.join(", ")} has not replied to this leader yet`;
    return { kind: "refused", code: "notReady", reason };
  }
  const reason =
    `only ${liveCount} of the ${target.voters.length} new voters are reachable, and ${needed} are needed; ` +
    `silent: ${silentVoters.join(", ")}`;
  return { kind: "refused", code: "quorumAtRisk", reason };
}

function jointConfiguration(current: Configuration, target: ConfigurationTarget): Configuration {
  return nextConfiguration(current, target, current.voters);
}

/** The configuration of `target` alone, not joint. */
function nonJointConfiguration(current: Configuration, target: ConfigurationTarget): Configuration {
  return nextConfiguration(current, target, []);
}

/**
 * Builds the next configuration. The ids of removed voters and learners are added to `retired`, so
 * that they are never reused.
 */
function nextConfiguration(
  current: Configuration,
  target: ConfigurationTarget,
  votersOutgoing: readonly NodeId[],
): Configuration {
  const members = new Set([...target.voters, ...votersOutgoing, ...target.learners]);
  const removed = allMembers(current).filter((id) => !members.has(id));
  const { origin } = current;
  const confirmed = (target.confirmed ?? current.confirmed ?? []).filter((id) => members.has(id));
  const memberAddresses = [...current.addresses, ...target.addresses].filter(({ id }) =>
    members.has(id),
  );
  return {
    voters: target.voters.toSorted(),
    votersOutgoing,
    learners: target.learners.toSorted(),
    staging: target.staging.toSorted(),
    addresses: [...new Map(memberAddresses.map((member) => [member.id, member])).values()].toSorted(
      byId,
    ),
    retired: [...new Set([...current.retired, ...removed])].toSorted(),
    ...(origin === undefined ? {} : { origin: withoutRemovedFounders(origin, members) }),
    ...(confirmed.length === 0 ? {} : { confirmed: confirmed.toSorted() }),
  };
}

/**
 * Drops removed members from `origin.founders`, the list of nodes that were members when the origin
 * was set. A removed member never returns, so the id of its data directory is no longer needed.
 */
function withoutRemovedFounders(origin: Origin, members: ReadonlySet<NodeId>): Origin {
  return { ...origin, founders: origin.founders.filter((founder) => members.has(founder.id)) };
}

function appendConfiguration(
  state: RaftState,
  leader: LeaderState,
  configuration: Configuration,
): { index: LogIndex; term: Term } {
  const data = state.configurations.encode(configuration);
  const { index, term } = state.appendAsLeader("configuration", data);
  syncProgress(state, leader);
  return { index, term };
}

/**
 * One tick of a learner's catch-up. A round ends when the learner has every entry that the leader
 * had when the round began. If the round took at most an election timeout, the leader tries to
 * promote the learner, and resets the round count. The reset matters if another membership change
 * blocks the promotion: the learner would otherwise reach `CATCH_UP_ROUNDS_MAX` just by waiting.
 */
function tickStagingLearner(state: RaftState, progress: Progress): void {
  const { catchUp } = progress;
  const { electionTicks } = state.config;
  catchUp.elapsedTicks += 1;
  if (progress.matchIndex >= catchUp.targetIndex) {
    const isCaughtUp = catchUp.targetIndex > 0 && catchUp.elapsedTicks <= electionTicks;
    if (isCaughtUp) {
      promote(state, progress.id);
      progress.endCatchUp();
    } else if (catchUp.rounds >= CATCH_UP_ROUNDS_MAX) {
      cancelPromotion(state, progress.id);
    }
    progress.startCatchUpRound(state.log.lastIndex);
  } else if (progress.silentTicks >= SILENT_ELECTION_TIMEOUTS_MAX * electionTicks) {
    cancelPromotion(state, progress.id);
  }
}

/**
 * Makes a learner a voter. If that is refused because another change is in progress, the next
 * catch-up round retries.
 */
function promote(state: RaftState, id: NodeId): void {
  const { voters, learners, staging, addresses } = state.configuration;
  const target = {
    voters: [...voters, id],
    learners: learners.filter((learner) => learner !== id),
    staging: staging.filter((learner) => learner !== id),
    addresses,
  };
  changeMembers(state, target, { expectedIndex: null, force: false });
}

/**
 * Cancels a learner's automatic promotion. An operator can promote it after finding out why it was
 * slow or unresponsive.
 */
function cancelPromotion(state: RaftState, id: NodeId): void {
  const { voters, learners, staging, addresses } = state.configuration;
  const target = {
    voters,
    learners,
    staging: staging.filter((learner) => learner !== id),
    addresses,
  };
  changeMembers(state, target, { expectedIndex: null, force: false });
}

function tickRemovedMember(state: RaftState, leader: LeaderState, progress: Progress): void {
  const { currentIndex } = state.configurations;
  progress.departedTicks = (progress.departedTicks ?? 0) + 1;
  const knowsOfRemoval = progress.matchIndex >= currentIndex && progress.sentCommit >= currentIndex;
  const isTimedOut = progress.departedTicks >= 4 * state.config.electionTicks;
  if (state.commitIndex >= currentIndex && (knowsOfRemoval || isTimedOut)) {
    leader.progress.delete(progress.id);
  }
}

function sameIds(a: readonly NodeId[], b: readonly NodeId[]): boolean {
  return a.length === b.length && a.every((id) => b.includes(id));
}

function byId(a: MemberAddress, b: MemberAddress): number {
  return a.id < b.id ? -1 : 1;
}
