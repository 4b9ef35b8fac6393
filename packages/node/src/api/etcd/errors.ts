import type { ErrorReply, RequestErrorCode } from "@quorate/wire";
import { Code, EtcdError } from "@quorate/wire/etcd";

/** An error with one of etcd's own texts, which all have this prefix. */
export function etcdError(code: number, text: string): EtcdError {
  return new EtcdError(code, `etcdserver: ${text}`);
}

/** The refusals that etcd has a text for. */
const STATUSES: { readonly [Name in RequestErrorCode]?: readonly [code: number, text: string] } = {
  noLeader: [Code.unavailable, "no leader"],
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

/** A native request's failure, as etcd reports it. */
export class RefusedError extends EtcdError {
  readonly refusal: ErrorReply;

  constructor(refusal: ErrorReply) {
    const status = STATUSES[refusal.code];
    const isInvalid = refusal.code === "invalid" || refusal.code === "tooLarge";
    if (status !== undefined) super(status[0], `etcdserver: ${status[1]}`);
    else super(isInvalid ? Code.invalidArgument : Code.unavailable, `quorate: ${refusal.message}`);
    this.refusal = refusal;
  }
}
