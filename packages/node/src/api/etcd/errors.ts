import type { ErrorReply, RequestErrorCode } from "@quorate/wire";
import { Code, EtcdError } from "@quorate/wire/etcd";
import type { Caller } from "../../service/request-context.ts";

/** Creates an error with one of etcd's own messages, all of which start with `etcdserver:`. */
export function etcdError(code: number, text: string): EtcdError {
  return new EtcdError(code, `etcdserver: ${text}`);
}

/** A write that fails with this may have taken effect. */
export function timedOutError(): EtcdError {
  return etcdError(Code.unavailable, "request timed out");
}

/**
 * The error for a member whose store is not keeping up with the cluster. The text deliberately
 * avoids `no leader`, because etcd clients pass that error on to the application. With any other
 * text, the clients resume their watches automatically.
 */
export const MEMBER_STUCK_ERROR: EtcdError = new EtcdError(
  Code.unavailable,
  "quorate: this member is not keeping up with the cluster; use another endpoint",
);

export const LOGIN_FAILED: EtcdError = etcdError(
  Code.invalidArgument,
  "authentication failed, invalid user ID or password",
);

/**
 * A refusal is an error reply in Quorate's own (native) protocol. Its kind tells what happens if
 * the request is retried:
 * - `transient`: the error clears by itself, once there is a leader or the overload ends.
 * - `recorded`: the store returned the error when it applied the write, and recorded that result in
 * the client's session. So every retry gets the same error.
 * - `other`: any other error.
 */
type RefusalKind = "transient" | "recorded" | "other";

/**
 * How a refusal is reported to etcd clients. `status` is the gRPC status code, and `text` is etcd's
 * message. If etcd has no equivalent, `text` is null and the client gets the node's own message.
 */
type RefusalMapping = readonly [kind: RefusalKind, status: number, text: string | null];

const ANONYMOUS_CALLER_MAPPING: RefusalMapping = [
  "other",
  Code.invalidArgument,
  "user name is empty",
];

const REFUSAL_MAPPINGS: Readonly<Record<RequestErrorCode, RefusalMapping>> = {
  notLeader: ["transient", Code.unavailable, "leader changed"],
  noLeader: ["transient", Code.unavailable, "no leader"],
  leadershipLost: ["transient", Code.unavailable, "leader changed"],
  proposalDropped: ["transient", Code.unavailable, "leader changed"],
  transferring: ["transient", Code.unavailable, "leader changed"],
  overloaded: ["transient", Code.resourceExhausted, "too many requests"],
  tooLarge: ["recorded", Code.invalidArgument, null],
  invalid: ["other", Code.invalidArgument, null],
  stopping: ["transient", Code.unavailable, "server stopped"],
  transferFailed: ["other", Code.unavailable, null],
  conditionFailed: ["other", Code.unavailable, null],
  sessionExpired: ["other", Code.unavailable, null],
  behind: ["transient", Code.unavailable, null],
  tooStale: ["other", Code.unavailable, null],
  changeInProgress: ["other", Code.unavailable, null],
  notReady: ["transient", Code.unavailable, null],
  conflict: ["other", Code.unavailable, null],
  quorumAtRisk: ["other", Code.unavailable, null],
  storageFull: ["other", Code.resourceExhausted, "mvcc: database space exceeded"],
  notMember: ["other", Code.unavailable, null],
  faultsNotAllowed: ["other", Code.unavailable, null],
  compacted: ["recorded", Code.outOfRange, "mvcc: required revision has been compacted"],
  futureRevision: ["recorded", Code.outOfRange, "mvcc: required revision is a future revision"],
  keyNotFound: ["recorded", Code.invalidArgument, "key not found"],
  leaseNotFound: ["recorded", Code.notFound, "requested lease not found"],
  leaseExists: ["recorded", Code.failedPrecondition, "lease already exists"],
  leaseTtlTooLarge: ["recorded", Code.outOfRange, "too large lease TTL"],
  tooManyOperations: ["other", Code.invalidArgument, "too many operations in txn request"],
  duplicateKey: ["other", Code.invalidArgument, "duplicate key given in txn request"],
  notUpgraded: ["other", Code.unavailable, null],
  unauthenticated: ["other", Code.unauthenticated, "invalid auth token"],
  permissionDenied: ["other", Code.permissionDenied, "permission denied"],
  userNotFound: ["other", Code.failedPrecondition, "user name not found"],
  userExists: ["other", Code.failedPrecondition, "user name already exists"],
  roleNotFound: ["other", Code.failedPrecondition, "role name not found"],
  roleExists: ["other", Code.failedPrecondition, "role name already exists"],
};

export function refusalKind(code: RequestErrorCode): RefusalKind {
  return REFUSAL_MAPPINGS[code][0];
}

export function toGrpcStatus(
  { code, reason, message }: Pick<ErrorReply, "code" | "reason" | "message">,
  caller: Caller | undefined,
): readonly [code: number, text: string] {
  if (reason === "tooManyLeases") return [Code.resourceExhausted, `quorate: ${message}`];
  const [, status, text] =
    code === "unauthenticated" ? unauthenticatedMapping(caller) : REFUSAL_MAPPINGS[code];
  return [status, text === null ? `quorate: ${message}` : `etcdserver: ${text}`];
}

/**
 * Chooses etcd's error for an unauthenticated caller. `invalid auth token` makes clients log in
 * again with their password. Anonymous callers and certificate users cannot do that, so they get
 * other errors.
 */
function unauthenticatedMapping(caller: Caller | undefined): RefusalMapping {
  const principal = caller?.principal;
  if (principal === null) return ANONYMOUS_CALLER_MAPPING;
  const isCertificate = principal?.kind === "user" && principal.credential.kind !== "password";
  return isCertificate ? REFUSAL_MAPPINGS.permissionDenied : REFUSAL_MAPPINGS.unauthenticated;
}

/** An error reply of the native protocol, converted to etcd's status code and message. */
export class RefusedError extends EtcdError {
  readonly refusal: ErrorReply;

  constructor(refusal: ErrorReply, caller?: Caller) {
    super(...toGrpcStatus(refusal, caller));
    this.refusal = refusal;
  }
}

export function isRefusal(error: unknown, code: RequestErrorCode): error is RefusedError {
  return error instanceof RefusedError && error.refusal.code === code;
}
