import type {
  AuthenticateRequest,
  ClientRequest,
  Configuration,
  Identity,
  Principal,
} from "@quorate/wire";
import type { RaftDriver } from "../../driver/raft-driver.ts";
import type { AccessState } from "../../kv/access/access-state.ts";
import type { KvStateMachine } from "../../kv/kv-state-machine.ts";
import type { Clock } from "../../ports/clock.ts";
import type { Refusal } from "../refusal.ts";
import { describeRefusal } from "../refusal.ts";
import type { Caller } from "../request-context.ts";
import type { Audit } from "./audit.ts";
import { certificateCaller } from "./certificate-caller.ts";
import type { Passwords } from "./passwords.ts";
import type { Policy } from "./policy.ts";

/** The longest that a refusal or a login waits for this node to catch up. */
const CATCH_UP_MAX_MS = 1000;

export interface AccessControlOptions {
  readonly policy: Policy;
  readonly passwords: Passwords;
  readonly audit: Audit;
  readonly store: Pick<KvStateMachine, "access">;
  readonly driver: Pick<RaftDriver<unknown>, "readIndex">;
  readonly clock: Clock;
  /** `isExternal`: certificates come from the operator's own CA. */
  readonly security: { readonly isSecure: boolean; readonly isExternal: boolean };
}

/** What a front end needs to admit callers: identities, logins, refusals, and news of revocations. */
export class AccessControl {
  readonly policy: Policy;
  readonly audit: Audit;
  readonly #options: AccessControlOptions;
  readonly #listeners = new Set<() => void>();
  #announced: AccessState;
  #configuration: Configuration | null = null;
  /** The catch-ups of this event loop iteration, which share one read index. */
  #batch: ((isCaughtUp: boolean) => void)[] = [];

  constructor(options: AccessControlOptions) {
    this.#options = options;
    this.policy = options.policy;
    this.audit = options.audit;
    this.#announced = options.store.access;
  }

  /** The caller of a new connection. `identity` is that of its verified certificate. */
  identify(
    connection: Pick<Caller, "name" | "address" | "isEncrypted">,
    identity: Identity | null,
  ): Caller {
    const caller = this.callerOf(connection, identity);
    if (this.#options.store.access.rightsOf(caller.principal) !== null) this.audit.loggedIn(caller);
    return caller;
  }

  /** Like {@link identify}, for a connection that may still be refused: no login is reported. */
  callerOf(
    connection: Pick<Caller, "name" | "address" | "isEncrypted">,
    identity: Identity | null,
  ): Caller {
    const node = identity?.kind === "node" ? identity.name : null;
    const { store, security } = this.#options;
    const direct = { ...connection, node, via: null };
    return identity?.kind === "user" && !security.isExternal
      ? certificateCaller(direct, identity, store)
      : { ...direct, principal: principalOf(identity) };
  }

  /** Calls `done` once, asynchronously. It catches up first, so that a new password works at once. */
  logIn(
    request: AuthenticateRequest,
    anonymous: Caller,
    done: (result: Caller | Refusal) => void,
  ): void {
    const { passwords, store } = this.#options;
    this.catchUp((isCaughtUp) =>
      passwords.check(request, anonymous.address, (result) => {
        if ("code" in result) {
          const isKnown = store.access.passwordOf(request.user) !== null;
          this.audit.loginFailed(isKnown ? request.user : null, anonymous, result);
          done(isCaughtUp || result.code !== "unauthenticated" ? result : unconfirmed(result));
          return;
        }
        const caller = { ...anonymous, principal: result };
        this.audit.loggedIn(caller);
        done(caller);
      }),
    );
  }

  /** Whether entries that this node has not applied yet could overturn `refusal`. */
  mayBeOutdated({ code }: Refusal, { principal, node }: Caller): boolean {
    if (code === "invalid" || code === "tooLarge") return false;
    // Only `disableAuth` helps an anonymous caller.
    return principal !== null || node !== null || !this.#options.security.isSecure;
  }

  /**
   * Calls `done` once, asynchronously: with true once this node has applied all that was committed before
   * the call, or with false if it cannot confirm that in time.
   */
  catchUp(done: (isCaughtUp: boolean) => void): void {
    const { driver, clock } = this.#options;
    if (this.#batch.push(done) > 1) return;
    clock.soon(() => {
      const batch = this.#batch;
      this.#batch = [];
      const finish = (isCaughtUp: boolean): void => {
        timeout.cancel();
        for (const waiter of batch.splice(0)) waiter(isCaughtUp);
      };
      const timeout = clock.after(CATCH_UP_MAX_MS, () => finish(false));
      // Deferred, because the driver may be in the middle of applying entries.
      driver.readIndex(({ kind }) => clock.soon(() => finish(kind === "ready")));
    });
  }

  /** Reports a refusal, and returns what to tell the caller. `isUnconfirmed`: catching up has failed. */
  deny(
    type: ClientRequest["type"],
    caller: Caller,
    refusal: Refusal,
    isUnconfirmed = false,
  ): Refusal {
    this.audit.refused(type, caller, refusal);
    const mayBeNew = isUnconfirmed && caller.principal?.kind === "user";
    return mayBeNew && refusal.code !== "behind" ? unconfirmed(refusal) : refusal;
  }

  /** Calls `listener` whenever rights may have been lost, before the next entry is applied. */
  addListener(listener: () => void): void {
    this.#listeners.add(listener);
  }

  removeListener(listener: () => void): void {
    this.#listeners.delete(listener);
  }

  /** Call after each entry, and after a snapshot was installed. */
  applied(): void {
    const { access } = this.#options.store;
    if (access === this.#announced) return;
    this.#announced = access;
    for (const listener of this.#listeners) listener();
  }

  /** Call after each step of the core. A removed member can no longer vouch for a caller. */
  observe(configuration: Configuration): void {
    if (configuration === this.#configuration) return;
    this.#configuration = configuration;
    if (this.policy.isAuthEnabled) for (const listener of this.#listeners) listener();
  }
}

/** For all but a user's certificate from the cluster key. */
function principalOf(identity: Identity | null): Principal | null {
  if (identity === null || identity.kind === "node") return null;
  if (identity.kind === "admin") return { kind: "admin" };
  const { name, serial } = identity;
  return { kind: "user", name, credential: { kind: "externalCertificate", serial } };
}

/** Clients treat a refusal of access as final. This one they retry, at a node that may know better. */
function unconfirmed({ code, message = describeRefusal(code, null) }: Refusal): Refusal {
  return {
    code: "behind",
    message: `${message} (as far as this node knows: it cannot reach a leader)`,
  };
}
