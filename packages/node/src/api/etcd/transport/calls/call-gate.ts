import type { ClientRequest } from "@quorate/wire";
import { CLIENT_REQUESTS } from "@quorate/wire";
import type { MethodName } from "@quorate/wire/etcd";
import { Code, EtcdError } from "@quorate/wire/etcd";
import type { Account } from "../../../../budget/account.ts";
import type { Caller } from "../../../../service/request-context.ts";
import { type Callers, INVALID_TOKEN } from "../../callers.ts";
import type { NodeParts } from "../../node-parts.ts";
import type { Call } from "../../rpc.ts";
import { RetryPolicy } from "../../sending/retry-policy.ts";
import type { ApiConnection } from "../api-connection.ts";
import { checkPermission } from "../../../../service/access/permission-check.ts";

/**
 * Methods that ignore the call's auth token. `Authenticate` is among them because a client that
 * logs in again still sends its expired token.
 */
const METHODS_IGNORING_TOKEN: ReadonlySet<MethodName> = new Set([
  "Authenticate",
  "HealthCheck",
  "HealthWatch",
]);

/**
 * Methods that a caller without valid credentials (a `stranger`) may call, provided that the
 * requests are small. For `Watch` and `LeaseKeepAlive` the stream opens, and each request on it is
 * then refused, as in etcd. Clients use those refusals to decide whether to log in again.
 */
const UNAUTHENTICATED_METHODS: ReadonlySet<MethodName> = new Set([
  ...METHODS_IGNORING_TOKEN,
  "AuthStatus",
  "Watch",
  "LeaseKeepAlive",
]);

/**
 * A dummy request that every valid user is allowed to make. Checking permission for it tests
 * whether the caller is a valid user. It is never sent.
 */
const VALID_USER_PROBE = { type: "ReadAccess", requestId: 0 } as const;

const AUDIT_TYPE_BY_METHOD_PATTERN: readonly (readonly [RegExp, ClientRequest["type"]])[] = [
  [/^(?:DeleteRange|Unlock)$/u, "Delete"],
  [/^(?:Lock|Campaign|Proclaim|Resign)$/u, "Txn"],
  [/^(?:Leader|Observe)$/u, "Range"],
  [/^LeaseLeases$/u, "Leases"],
  [/^(?:Snapshot|HashKV)$/u, "OpenBackup"],
  [/^Member(?!List)/u, "ChangeMembers"],
  [/^(?:User|Role)(?:Get|List)$/u, "ReadAccess"],
  [/^(?:User|Role|Auth)/u, "ChangeAccess"],
];

export interface GatedCall extends Call {
  readonly name: MethodName;
  readonly connection: ApiConnection;
  /**
   * Called when the credentials are accepted, so that the call's request may be read. `account`
   * tracks the caller's use of the node's memory budget.
   */
  onAdmitted(account: Account, caller: Caller): void;
  fail(error: unknown): void;
}

/** Checks the credentials of each call before any part of its body is decompressed or decoded. */
export class CallGate {
  readonly #parts: NodeParts;
  readonly #callers: Callers;

  constructor(parts: NodeParts, callers: Callers) {
    this.#parts = parts;
    this.#callers = callers;
  }

  /**
   * The most operations that a transaction may have. The decoder also uses it to limit the number
   * of fields in a request.
   */
  get maxTxnOps(): number {
    return this.#parts.service.maxTxnOps;
  }

  /**
   * Admits or refuses `call`, possibly later: verifying a new token's signature is costly, and may
   * have to wait its turn. If the token is not recognized, this node tries to catch up with the
   * leader, and then repeats the check with `hasTriedCatchUp` set.
   */
  check(call: GatedCall, hasTriedCatchUp = false): void {
    if (call.isEnded) return;
    const { connection, name } = call;
    const token = call.token === null || METHODS_IGNORING_TOKEN.has(name) ? null : call.token;
    const skipsSignatureCheck = token === null || this.#callers.isTokenCached(token);
    if (
      !skipsSignatureCheck &&
      !connection.mayRunNow({ resume: () => this.check(call, hasTriedCatchUp) })
    ) {
      return;
    }
    const caller = this.#callers.find(connection, token);
    if (caller === null) {
      // Catch up once before rejecting the token: the member that issued it may have just joined,
      // or authentication may have been turned off.
      if (hasTriedCatchUp) call.fail(INVALID_TOKEN);
      else this.#parts.service.access.catchUp(() => this.check(call, true));
      return;
    }
    const account = connection.accountOf(caller);
    if (account.owner.kind !== "stranger" || UNAUTHENTICATED_METHODS.has(name)) {
      return call.onAdmitted(account, caller);
    }
    this.#confirmUser(call, caller).then(
      () => call.onAdmitted(account, caller),
      (error: unknown) => call.fail(withEtcdCompatibleCode(name, error)),
    );
  }

  /**
   * Rechecks a caller that appears to have no valid credentials, after catching up with the leader.
   * Resolves if the caller is a valid user that this node did not know yet.
   * @throws EtcdError
   */
  async #confirmUser(call: GatedCall, caller: Caller): Promise<void> {
    const { service } = this.#parts;
    const retries = new RetryPolicy(this.#parts, VALID_USER_PROBE, caller, call);
    for (;;) {
      const denial = await checkPermission(
        service.access,
        VALID_USER_PROBE,
        caller,
        auditedAs(call.name),
      );
      if (denial === null) return;
      await retries.awaitRetry(service.refuse(0, denial));
    }
  }
}

/** Maps an etcd method to the closest native request type, because audit events name only those. */
function auditedAs(name: MethodName): ClientRequest["type"] {
  if (name in CLIENT_REQUESTS) return name as ClientRequest["type"];
  return (
    AUDIT_TYPE_BY_METHOD_PATTERN.find(([methodPattern]) => methodPattern.test(name))?.[1] ??
    "Status"
  );
}

/**
 * Reports `InvalidArgument` as `Unknown`, as etcd's Lock and Election services do in all methods
 * but `Observe`.
 */
function withEtcdCompatibleCode(name: MethodName, error: unknown): unknown {
  const isLockOrElection = /^(?:Lock|Unlock|Campaign|Proclaim|Resign|Leader)$/u.test(name);
  const reportsAsUnknown =
    isLockOrElection && error instanceof EtcdError && error.code === Code.invalidArgument;
  return reportsAsUnknown ? new EtcdError(Code.unknown, error.message, { cause: error }) : error;
}
