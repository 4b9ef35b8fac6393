/**
 * The invariants that every simulation checks. The first five are the guarantees of Raft Figure 3.
 * The others are further properties that the implementation must maintain. The less obvious names
 * mean:
 * - Replication Belief: a follower really has the entries that the leader's `matchIndex` claims.
 * - Durability Before Promise: a node acknowledges only what is on its disk.
 * - Storage As Modelled: the data directory behaves like the simulator's model of it.
 * - Store As Modelled: the key-value store gives the same results as a reference model.
 * - Watches Tell All: a watch delivers every change.
 * - Leases Last: a lease lasts for its TTL, and then expires.
 * - Permits Limit: a semaphore never has more holders than its limit.
 * - Queues Drain: soon after faults end, no idle, living client has a key in a lock's queue.
 * - One History: no client switches to a different or restored cluster without noticing.
 * - Mirrors Match: a client's local copy of keys equals the store at the copy's revision.
 * - Bounded Windows: data that is in flight or uncommitted stays within its limits.
 * - Sent Once: a large payload is not sent again needlessly.
 * - Rules Of A Step: a node reacts to each input as Raft prescribes.
 * - Honest Outcomes: a request that is reported as not applied never takes effect.
 * - Admission: only the cluster's genuine members are accepted as peers.
 */
export const INVARIANTS = [
  "Election Safety",
  "Leader Append-Only",
  "Log Matching",
  "Leader Completeness",
  "State Machine Safety",
  "Term Monotone",
  "One Vote Per Term",
  "Monotone Progress",
  "Committed Immutable",
  "Committed On Quorum",
  "Replication Belief",
  "Durability Before Promise",
  "Storage As Modelled",
  "Determinism",
  "Snapshot Equals Replay",
  "Snapshot Durable",
  "Configuration Safety",
  "Exactly Once",
  "Store As Modelled",
  "Watches Tell All",
  "Transactions Serialize",
  "Namespaces Confine",
  "Values Are Valid",
  "Keys Expire",
  "Leases Last",
  "Locks Exclude",
  "Permits Limit",
  "Queues Drain",
  "One History",
  "Mirrors Match",
  "Services Stay Listed",
  "Bounded Log",
  "Bounded Windows",
  "No Disruption",
  "Sent Once",
  "Leadership Transfer",
  "Rules Of A Step",
  "Acknowledged Writes Survive",
  "Honest Outcomes",
  "Fresh Reads",
  "Wire Sanity",
  "Admission",
  "Permissions Hold",
  "Permitted Is Served",
  "Nothing Leaks",
  "Liveness",
  "No Exception",
] as const;

export type Invariant = (typeof INVARIANTS)[number];

/** A simulated cluster violated an invariant. This ends the run. */
export class InvariantViolation extends Error {
  override readonly name = "InvariantViolation";
  readonly invariant: Invariant;

  constructor(invariant: Invariant, message: string) {
    super(message);
    this.invariant = invariant;
  }
}

/** Ends the run with an {@link InvariantViolation} unless `condition` holds. */
export function requireInvariant(
  condition: boolean,
  invariant: Invariant,
  message: () => string,
): asserts condition {
  if (!condition) throw new InvariantViolation(invariant, message());
}
