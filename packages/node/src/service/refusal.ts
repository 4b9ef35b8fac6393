import type { ErrorReason, NodeId, Outcome, RequestErrorCode } from "@quorate/wire";
import { KEY_MAX_BYTES } from "@quorate/wire";

/** The reason why a request failed. */
export interface Refusal {
  readonly code: RequestErrorCode;
  readonly reason?: ErrorReason;
  /** The user who lacks a permission. */
  readonly user?: string | null;
  /** Default: `notApplied`. */
  readonly outcome?: Outcome;
  readonly leaderId?: NodeId | null;
  /** Default: the standard message for `code`. */
  readonly message?: string;
  /** The oldest revision that can be read. */
  readonly compactRevision?: number;
}

/** Refuses a key that is empty or too long. */
export function keySizeRefusal(key: Uint8Array): Refusal {
  return key.length === 0
    ? { code: "invalid", message: "a key must not be empty" }
    : {
        code: "tooLarge",
        message: `a key has at most ${KEY_MAX_BYTES} bytes, not ${key.length}`,
      };
}

/** Refuses a read or watch at a revision that has been compacted. */
export function compactedRefusal(revision: number, compactRevision: number): Refusal {
  const message = `revision ${revision} is compacted: the oldest that can be read is ${compactRevision}`;
  return { code: "compacted", message, compactRevision };
}

const MESSAGES: Readonly<Record<Exclude<RequestErrorCode, "notLeader">, string>> = {
  noLeader:
    "this node knows of no leader: an election is in progress, or it cannot reach a majority",
  leadershipLost: "leadership was lost while the request was in flight",
  proposalDropped: "a new leader overwrote the request's log entry, so it was not applied; retry",
  transferring: "a leadership transfer is in progress; retry shortly",
  overloaded: "too many writes are waiting to be committed; retry later",
  tooLarge: "the request is too large",
  invalid: "the request is invalid",
  stopping: "this node is stopping; use another node",
  transferFailed: "the leadership transfer failed",
  conditionFailed: "the key is not at the expected revision",
  sessionExpired: "the session has expired or never existed",
  behind: "this node has not applied the requested revision yet; retry, or use another node",
  tooStale: "this node's state may be older than the read allows; use another node",
  changeInProgress: "another membership change is in progress; retry when it has finished",
  notReady: "the new leader has not committed an entry yet; retry shortly",
  conflict: "membership no longer matches the expected configuration; list the members again",
  quorumAtRisk: "after this change, too few voters would be responding to form a quorum",
  storageFull: "the leader's disk is full: free some space on it; reads still work",
  faultsNotAllowed: "fault injection is disabled: this node was not started with --allow-faults",
  compacted: "the revision is compacted, and can no longer be read",
  futureRevision: "the store has not reached the revision yet",
  keyNotFound: "there is no such key",
  leaseNotFound: "there is no such lease: it has expired, was revoked, or never existed",
  leaseExists: "a lease with this id already exists",
  leaseTtlTooLarge: "a lease's TTL can be at most 9,000,000,000 seconds",
  tooManyOperations:
    "the transaction has more operations than --max-txn-ops allows, or is nested too deeply",
  duplicateKey: "a transaction cannot change the same key twice",
  notUpgraded:
    "this feature is not enabled yet: a member runs an older version, or has not been up yet; upgrade or start that member, and run quorate finish-upgrade if the upgrade is held",
  unauthenticated:
    "this cluster requires authentication: connect with a credentials file, or a user and password",
  permissionDenied: "permission denied",
  userNotFound: "there is no such user",
  userExists: "a user with this name already exists",
  roleNotFound: "there is no such role",
  roleExists: "a role with this name already exists",
  notMember: "this node was removed from the cluster; use another node",
};

/** The human-readable message for `code`. */
export function describeRefusal(code: RequestErrorCode, leaderId: NodeId | null): string {
  if (code !== "notLeader") return MESSAGES[code];
  return `this node is not the leader; ${leaderId ?? "another node"} is`;
}
