import type { Principal } from "@quorate/wire";
import { Code, type EtcdError } from "@quorate/wire/etcd";
import { allMembers, assert } from "../../raft/index.ts";
import type { Owner } from "../../budget/shares.ts";
import { ownerOf } from "../../service/access/owner-of.ts";
import type { Caller } from "../../service/request-context.ts";
import { etcdError } from "./errors.ts";
import type { NodeParts } from "./node-parts.ts";
import type { Call, ClientConnection } from "./rpc.ts";
import { Tokens } from "./tokens/tokens.ts";

export const INVALID_TOKEN: EtcdError = etcdError(Code.unauthenticated, "invalid auth token");

/** Who has called on one connection. A proxy's connection carries the tokens of many users. */
interface Known {
  /** By the connection's certificate, or anonymous. */
  readonly own: Caller;
  /** By the version of the password, which no two users share. A new token keeps its caller. */
  readonly byPassword: Map<number, Caller>;
}

/** Identifies the sender of each call: by its token, or else by its connection's certificate. */
export class Callers {
  readonly #parts: NodeParts;
  /** Null without a certificate. Such a node never has authentication. */
  readonly #tokens: Tokens | null;
  readonly #byConnection = new WeakMap<ClientConnection, Known>();

  constructor(parts: NodeParts) {
    const { clusterId, tls, driver, wallMs } = parts;
    this.#parts = parts;
    this.#tokens =
      tls === null
        ? null
        : new Tokens({
            clusterId,
            tls,
            wallMs,
            members: () => allMembers(driver.live.configuration),
            origin: () => driver.live.configuration.origin?.id ?? null,
          });
  }

  /**
   * Returns the same object for the calls of a connection that have the same credentials.
   *
   * @throws EtcdError if the call's token is not valid. Clients then log in again.
   */
  of({ connection, token }: Call): Caller {
    const caller = this.find(connection, token);
    if (caller === null) throw INVALID_TOKEN;
    return caller;
  }

  /** Null if the token is not valid. */
  find(connection: ClientConnection, token: string | null): Caller | null {
    const known = this.#knownOn(connection);
    if (token === null) return known.own;
    const { policy } = this.#parts.service.access;
    const principal = connection.isEncrypted ? (this.#tokens?.principalOf(token) ?? null) : null;
    if (principal === null) {
      // As in etcd, a token means nothing while authentication is disabled.
      return policy.isAuthEnabled ? null : known.own;
    }
    return callerOn(known, principal);
  }

  /** The caller of the calls that have no token. */
  ownOf(connection: ClientConnection): Caller {
    return this.#knownOn(connection).own;
  }

  /** Whether {@link find} can do without checking a signature. */
  isCached(token: string): boolean {
    return this.#tokens?.isCached(token) ?? true;
  }

  ownerOf(caller: Caller): Owner {
    return ownerOf(caller, this.#parts.service.access.policy);
  }

  /** Call once a password has been accepted. Returns a token for its user. */
  logIn(connection: ClientConnection, { principal }: Caller): string {
    assert(this.#tokens !== null, "a node without a certificate has accepted a password");
    const { user, version } = passwordOf(principal);
    connection.noteLogin(callerOn(this.#knownOn(connection), principal));
    return this.#tokens.issue(user, version);
  }

  #knownOn(connection: ClientConnection): Known {
    let known = this.#byConnection.get(connection);
    if (known === undefined) {
      const { address, isEncrypted, identity } = connection;
      const { access } = this.#parts.service;
      const own = access.identify({ name: "etcd", address, isEncrypted }, identity);
      known = { own, byPassword: new Map() };
      this.#byConnection.set(connection, known);
    }
    return known;
  }
}

function callerOn({ own, byPassword }: Known, principal: Principal | null): Caller {
  const { version } = passwordOf(principal);
  let caller = byPassword.get(version);
  if (caller === undefined) {
    caller = { ...own, principal, node: null };
    byPassword.set(version, caller);
  }
  return caller;
}

function passwordOf(principal: Principal | null): { user: string; version: number } {
  assert(
    principal?.kind === "user" && principal.credential.kind === "password",
    "a token is only for a password",
  );
  return { user: principal.name, version: principal.credential.version };
}
