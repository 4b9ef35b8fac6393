import type {
  AuthenticateRequest,
  ClientRequest,
  Configuration,
  Identity,
  Principal,
  LogEntry,
} from "@quorate/wire";
import { pacedMs } from "@quorate/wire";
import type { Account } from "../../budget/account.ts";
import type { AccessState } from "../../kv/access/access-state.ts";
import type { KvResult } from "../../kv/commands/kv-result.ts";
import type { ServiceDependencies } from "../member-parts.ts";
import type { Refusal } from "../refusal.ts";
import { describeRefusal } from "../refusal.ts";
import type { Caller } from "../request-context.ts";
import { Audit } from "./audit.ts";
import { certificateCaller } from "./certificate-caller.ts";
import { Passwords } from "./passwords.ts";
import { Policy } from "./policy.ts";
import { budgetOwner } from "./budget-owner.ts";

/**
 * Before it refuses a request or checks a password, a node catches up with the leader, in case
 * access rights have changed. It waits at most this long.
 */
const CATCH_UP_MAX_MS = 1000;

/**
 * Authentication and authorization, shared by the servers for Quorate's own protocol and for etcd's
 * API. This class identifies callers, checks logins, records refusals in the audit log, and
 * notifies listeners when rights may have been revoked.
 */
export class AccessControl {
  readonly policy: Policy;
  readonly passwords: Passwords;
  readonly audit: Audit;
  readonly #node: ServiceDependencies;
  readonly #listeners = new Set<() => void>();
  #lastNotifiedAccessState: AccessState;
  #configuration: Configuration | null = null;
  /**
   * The callbacks that were passed to `catchUp` in this event loop iteration. One read index serves
   * them all.
   */
  #catchUpWaiters: ((isCaughtUp: boolean) => void)[] = [];

  constructor(node: ServiceDependencies) {
    this.#node = node;
    this.policy = new Policy(node);
    this.passwords = new Passwords(node.store, node.clock);
    this.audit = new Audit(node.clock, node.telemetry);
    this.#lastNotifiedAccessState = node.store.access;
  }

  /**
   * Determines who is calling on a new connection, and audits the login if the caller is known.
   * `identity` comes from the connection's verified certificate.
   */
  identify(
    connection: Pick<Caller, "name" | "address" | "isEncrypted">,
    identity: Identity | null,
  ): Caller {
    const caller = this.identifyWithoutAudit(connection, identity);
    if (this.#node.store.access.rightsOf(caller.principal) !== null) this.audit.reportLogin(caller);
    return caller;
  }

  /**
   * Like {@link identify}, but does not audit a login. Use it for a connection that may still be
   * refused.
   */
  identifyWithoutAudit(
    connection: Pick<Caller, "name" | "address" | "isEncrypted">,
    identity: Identity | null,
  ): Caller {
    const node = identity?.kind === "node" ? identity.name : null;
    const { store, security } = this.#node;
    const baseCaller = { ...connection, node, via: null };
    return identity?.kind === "user" && !security.usesExternalCa
      ? certificateCaller(baseCaller, identity, store)
      : { ...baseCaller, principal: principalOf(identity) };
  }

  /**
   * Checks a password, and calls `done` once, asynchronously. The node first catches up with the
   * leader, so that a new password works at once.
   */
  logIn(
    request: AuthenticateRequest,
    anonymousCaller: Caller,
    done: (result: Caller | Refusal) => void,
  ): void {
    const { store } = this.#node;
    this.catchUp((isCaughtUp) =>
      this.passwords.check(request, anonymousCaller.address, (result) => {
        if ("code" in result) {
          const userHasPassword = store.access.passwordOf(request.user) !== null;
          this.audit.reportFailedLogin(
            userHasPassword ? request.user : null,
            anonymousCaller,
            result,
          );
          done(isCaughtUp || result.code !== "unauthenticated" ? result : toRetryable(result));
          return;
        }
        const caller = { ...anonymousCaller, principal: result };
        this.audit.reportLogin(caller);
        done(caller);
      }),
    );
  }

  /** Whether the refused request might be allowed once this node has caught up with the leader. */
  mayRefusalBeOutdated({ code }: Refusal, { principal, node }: Caller): boolean {
    if (code === "invalid" || code === "tooLarge") return false;
    // An anonymous caller gains rights only if a log entry disables authentication. With the
    // setting `secure`, the node requires authentication regardless, so the refusal is final.
    return principal !== null || node !== null || !this.#node.security.isSecure;
  }

  /**
   * Calls `done` once, asynchronously. Passes true when this node has applied everything that was
   * committed before `catchUp` was called. Passes false if the node cannot confirm in time that it
   * has caught up.
   */
  catchUp(done: (isCaughtUp: boolean) => void): void {
    const { progress, clock } = this.#node;
    if (this.#catchUpWaiters.push(done) > 1) return;
    clock.soon(() => {
      const batch = this.#catchUpWaiters;
      this.#catchUpWaiters = [];
      const finish = (isCaughtUp: boolean): void => {
        timeout.cancel();
        for (const waiter of batch.splice(0)) waiter(isCaughtUp);
      };
      const waitMs = pacedMs(CATCH_UP_MAX_MS, this.#node.config.slow);
      const timeout = clock.after(waitMs, () => finish(false));
      // This callback may run while the node is applying entries, so defer `finish` until the node
      // is done.
      progress.readIndex(({ kind }) => clock.soon(() => finish(kind === "ready")));
    });
  }

  /**
   * Audits a refusal, and returns the error for the caller. `hasFailedToCatchUp` means that this node
   * failed to catch up, so its view of the caller's rights may be stale.
   */
  deny(
    type: ClientRequest["type"],
    caller: Caller,
    refusal: Refusal,
    hasFailedToCatchUp = false,
  ): Refusal {
    this.audit.reportRefused(type, caller, refusal);
    const mayHaveNewRights = hasFailedToCatchUp && caller.principal?.kind === "user";
    return mayHaveNewRights && refusal.code !== "behind" ? toRetryable(refusal) : refusal;
  }

  /** Calls `listener` whenever rights may have been lost, before the next entry is applied. */
  addRevocationListener(listener: () => void): void {
    this.#listeners.add(listener);
  }

  removeRevocationListener(listener: () => void): void {
    this.#listeners.delete(listener);
  }

  /**
   * Starts tracking the memory that the node holds for this caller. The memory counts against the
   * limit of the user that the caller is logged in as.
   */
  openMemoryAccount(caller: Caller, onEvicted: (reason: string) => void): Account {
    return this.#node.memoryBudget.openAccount(budgetOwner(caller, this.policy), onEvicted);
  }

  /**
   * Call for each applied entry. If the entry changed access control, the change is audited, unless
   * the entry is only being replayed after a restart.
   */
  onApplied(entry: LogEntry, result: KvResult | null): void {
    this.policy.onApplied(entry);
    if (result?.kind !== "accessChanged" || entry.index <= this.policy.startupCommitIndex) return;
    this.audit.reportAccessChanges(entry, result.accessRevision);
  }

  /**
   * Notifies the listeners if the access-control state has changed. Call it after applying an entry
   * or installing a snapshot.
   */
  notifyIfAccessChanged(): void {
    const { access } = this.#node.store;
    if (access === this.#lastNotifiedAccessState) return;
    this.#lastNotifiedAccessState = access;
    for (const listener of this.#listeners) listener();
  }

  /**
   * Call each time the Raft core has processed an input. Members may forward requests on behalf of
   * their clients, and a removed member loses that right. So a membership change counts as a
   * possible revocation.
   */
  notifyIfMembershipChanged(configuration: Configuration): void {
    if (configuration === this.#configuration) return;
    this.#configuration = configuration;
    if (this.policy.isAuthEnabled) for (const listener of this.#listeners) listener();
  }
}

/**
 * Converts a certificate's identity to a principal. Do not pass a user certificate from the
 * cluster's own CA, which `certificateCaller` handles.
 */
function principalOf(identity: Identity | null): Principal | null {
  if (identity === null || identity.kind === "node") return null;
  if (identity.kind === "admin") return { kind: "admin" };
  const { name, serial } = identity;
  return { kind: "user", name, credential: { kind: "externalCertificate", serial } };
}

/**
 * Converts an access refusal, which clients treat as final, into the error `behind`. On `behind`, a
 * client retries at another node, which may be more up to date.
 */
function toRetryable({ code, message = describeRefusal(code, null) }: Refusal): Refusal {
  return {
    code: "behind",
    message: `${message} (as far as this node knows: it cannot reach a leader)`,
  };
}
