import type { ActAsRequest, AuthenticateRequest, ClientRequest, RequestId } from "@quorate/wire";
import { CONNECTION_REQUEST_ID } from "@quorate/wire";
import type { Connection } from "@quorate/wire/net";
import { withIssueTime } from "../../kv/access/restored-access.ts";
import type { Clock, Timer } from "../../ports/clock.ts";
import type { AccessControl } from "../../service/access/access-control.ts";
import type { Refusal } from "../../service/refusal.ts";
import type { Caller } from "../../service/request-context.ts";

/** A connection without valid credentials is closed after this long. A full queue of logins takes 4 s. */
export const LOGIN_DEADLINE_MS = 15_000;
/** How much of an unfinished request, and of unread replies, the node keeps for an anonymous connection. */
export const ANONYMOUS_INBOUND_MAX_BYTES: number = 8 * 1024;
const ANONYMOUS_OUTBOUND_MAX_BYTES: number = 64 * 1024;

/** Every request but those that change the connection's caller. */
export type AdmittedRequest = Exclude<ClientRequest, AuthenticateRequest | ActAsRequest>;

export interface RequestGateOptions {
  readonly connection: Connection;
  readonly access: AccessControl;
  readonly clock: Clock;
  readonly dispatch: (request: AdmittedRequest) => void;
  readonly refuse: (requestId: RequestId, refusal: Refusal) => void;
  /** {@link RequestGate.isHolding} has changed. */
  readonly onHolding: () => void;
  /** An `Authenticate` or an `ActAs` has succeeded. */
  readonly onIdentified: (requestId: RequestId) => void;
  /** A password was accepted. */
  readonly onLogin: () => void;
}

/**
 * Knows who is on one connection, and admits its requests in order. While one of them waits, for a
 * password check or for the node to catch up, the later ones wait behind it. The owner pauses reading
 * meanwhile, so those are at most one read of the socket.
 */
export class RequestGate {
  caller: Caller;
  readonly #options: RequestGateOptions;
  #held: ClientRequest[] = [];
  #holds = 0;
  /** Whether the node has caught up since the held requests arrived. Null if it has not tried. */
  #isCaughtUp: boolean | null = null;
  #isDraining = false;
  #deadline: Timer | null = null;

  constructor(options: RequestGateOptions) {
    const { connection, access } = options;
    const { remoteHello, remoteAddress: address, isEncrypted, remoteIdentity } = connection;
    this.#options = options;
    this.caller = access.identify({ name: remoteHello.from, address, isEncrypted }, remoteIdentity);
    this.checkDeadline();
  }

  get isHolding(): boolean {
    return this.#holds > 0;
  }

  receive(request: ClientRequest): void {
    if (this.#holds > 0 || !this.#admit(request)) this.#held.push(request);
  }

  /** Holds back later requests until the returned function is called. */
  hold(): () => void {
    this.#holds += 1;
    this.#options.onHolding();
    return () => {
      this.#holds -= 1;
      if (!this.#isDraining) this.#drain();
    };
  }

  /** Call after each read of the socket. While requests are held, a login may be among them. */
  checkBuffers(): void {
    const { connection } = this.#options;
    if (this.caller.principal !== null || this.isHolding || this.#isRecognized()) return;
    connection.flush();
    const isWithin =
      connection.unfinishedBytes <= ANONYMOUS_INBOUND_MAX_BYTES &&
      connection.queuedBytes <= ANONYMOUS_OUTBOUND_MAX_BYTES;
    if (!isWithin) this.#expel();
  }

  /** Call when the caller's credentials may have become valid or invalid. */
  checkDeadline(): void {
    if (this.#isRecognized() || !this.#options.connection.isOpen) {
      this.#cancelDeadline();
      return;
    }
    this.#deadline ??= this.#options.clock.after(LOGIN_DEADLINE_MS, () => {
      this.#deadline = null;
      if (!this.#isRecognized()) this.#expel();
    });
  }

  close(): void {
    this.#cancelDeadline();
    this.#held = [];
  }

  /** Returns false if the request must be tried again once the node has caught up. */
  #admit(request: ClientRequest): boolean {
    const { access, dispatch, refuse } = this.#options;
    const { caller } = this;
    const refusal = access.policy.judge(request, caller);
    if (refusal === null) {
      if (request.type === "Authenticate") this.#logIn(request);
      else if (request.type === "ActAs") this.#actAs(request);
      else dispatch(request);
    } else if (this.#isCaughtUp === null && access.mayBeOutdated(refusal, caller)) {
      this.#catchUp();
      return false;
    } else {
      refuse(request.requestId, access.deny(request, caller, refusal, this.#isCaughtUp === false));
    }
    return true;
  }

  #catchUp(): void {
    const release = this.hold();
    this.#options.access.catchUp((isCaughtUp) => {
      this.#isCaughtUp = isCaughtUp;
      release();
    });
  }

  #drain(): void {
    const { connection, onHolding } = this.#options;
    this.#isDraining = true;
    let admitted = 0;
    for (const request of this.#held) {
      if (this.#holds > 0 || !connection.isOpen || !this.#admit(request)) break;
      admitted += 1;
    }
    this.#isDraining = false;
    this.#held.splice(0, admitted);
    if (this.#holds > 0) return;
    this.#isCaughtUp = null;
    this.checkBuffers();
    onHolding();
  }

  #logIn(request: AuthenticateRequest): void {
    const { connection, access, refuse, onLogin } = this.#options;
    const { requestId } = request;
    const address = connection.remoteAddress;
    const anonymous = { ...this.caller, address, principal: null, node: null, via: null };
    const release = this.hold();
    access.logIn(request, anonymous, (result) => {
      if ("code" in result) {
        this.caller = anonymous;
        refuse(requestId, result);
      } else {
        this.caller = result;
        connection.send({ type: "AuthenticateReply", requestId });
        onLogin();
        this.#options.onIdentified(requestId);
      }
      this.checkDeadline();
      release();
    });
  }

  #actAs({ requestId, principal: named, address, issuedAtMs }: ActAsRequest): void {
    const principal = withIssueTime(named, issuedAtMs);
    const { node, via } = this.caller;
    this.caller = { ...this.caller, principal, address, node: null, via: node ?? via };
    this.#options.connection.send({ type: "AuthenticateReply", requestId });
    this.#options.onIdentified(requestId);
  }

  #isRecognized(): boolean {
    const { node, via } = this.caller;
    return (
      node !== null || via !== null || this.#options.access.policy.rightsOf(this.caller) !== null
    );
  }

  #expel(): void {
    const { connection, refuse } = this.#options;
    if (!connection.isOpen) return;
    refuse(CONNECTION_REQUEST_ID, { code: "unauthenticated" });
    connection.close();
  }

  #cancelDeadline(): void {
    this.#deadline?.cancel();
    this.#deadline = null;
  }
}
