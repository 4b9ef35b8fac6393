import type { ErrorReply, RequestErrorCode } from "@quorate/wire";
import { Code, EtcdError } from "@quorate/wire/etcd";
import type { Caller } from "../../service/request-context.ts";

/** An error with one of etcd's own texts, which all have this prefix. */
export function etcdError(code: number, text: string): EtcdError {
  return new EtcdError(code, `etcdserver: ${text}`);
}

/** A write that fails with this may have taken effect. */
export function timedOut(): EtcdError {
  return etcdError(Code.unavailable, "request timed out");
}

export const LOGIN_FAILED: EtcdError = etcdError(
  Code.invalidArgument,
  "authentication failed, invalid user ID or password",
);

type Status = readonly [code: number, text: string];

const ANONYMOUS: Status = [Code.invalidArgument, "user name is empty"];

/** The refusals that etcd has a text for. */
const STATUSES: { readonly [Name in RequestErrorCode]?: Status } = {
  noLeader: [Code.unavailable, "no leader"],
  notLeader: [Code.unavailable, "leader changed"],
  leadershipLost: [Code.unavailable, "leader changed"],
  proposalDropped: [Code.unavailable, "leader changed"],
  transferring: [Code.unavailable, "leader changed"],
  overloaded: [Code.resourceExhausted, "too many requests"],
  stopping: [Code.unavailable, "server stopped"],
  compacted: [Code.outOfRange, "mvcc: required revision has been compacted"],
  futureRevision: [Code.outOfRange, "mvcc: required revision is a future revision"],
  storageFull: [Code.resourceExhausted, "mvcc: database space exceeded"],
  keyNotFound: [Code.invalidArgument, "key not found"],
  leaseNotFound: [Code.notFound, "requested lease not found"],
  leaseExists: [Code.failedPrecondition, "lease already exists"],
  leaseTtlTooLarge: [Code.outOfRange, "too large lease TTL"],
  tooManyOperations: [Code.invalidArgument, "too many operations in txn request"],
  duplicateKey: [Code.invalidArgument, "duplicate key given in txn request"],
  unauthenticated: [Code.unauthenticated, "invalid auth token"],
  permissionDenied: [Code.permissionDenied, "permission denied"],
  userNotFound: [Code.failedPrecondition, "user name not found"],
  userExists: [Code.failedPrecondition, "user name already exists"],
  roleNotFound: [Code.failedPrecondition, "role name not found"],
  roleExists: [Code.failedPrecondition, "role name already exists"],
};

export function statusOf(
  { code, reason, message }: Pick<ErrorReply, "code" | "reason" | "message">,
  caller: Caller | undefined,
): Status {
  if (reason === "tooManyLeases") return [Code.resourceExhausted, `quorate: ${message}`];
  const status = (code === "unauthenticated" ? statusWithoutToken(caller) : null) ?? STATUSES[code];
  if (status !== undefined) return [status[0], `etcdserver: ${status[1]}`];
  const isInvalid = code === "invalid" || code === "tooLarge";
  return [isInvalid ? Code.invalidArgument : Code.unavailable, `quorate: ${message}`];
}

/** At `invalid auth token` clients log in again, which helps only those that have a password. */
function statusWithoutToken(caller: Caller | undefined): Status | undefined {
  const principal = caller?.principal;
  if (principal === null) return ANONYMOUS;
  const isCertificate = principal?.kind === "user" && principal.credential.kind !== "password";
  return isCertificate ? STATUSES.permissionDenied : undefined;
}

/** A native request's failure, as etcd reports it. */
export class RefusedError extends EtcdError {
  readonly refusal: ErrorReply;

  constructor(refusal: ErrorReply, caller?: Caller) {
    super(...statusOf(refusal, caller));
    this.refusal = refusal;
  }
}

export function isRefusal(error: unknown, code: RequestErrorCode): error is RefusedError {
  return error instanceof RefusedError && error.refusal.code === code;
}
