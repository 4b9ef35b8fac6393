import type { ActAsRequest, AuthenticateRequest, ClientRequest, RequestId } from "@quorate/wire";
import { CONNECTION_REQUEST_ID, LIMITS } from "@quorate/wire";
import type { Connection } from "@quorate/wire/net";
import { withIssueTime } from "../../kv/access/restored-access.ts";
import type { Clock, Timer } from "../../ports/clock.ts";
import type { AccessControl } from "../../service/access/access-control.ts";
import type { Refusal } from "../../service/refusal.ts";
import type { Caller } from "../../service/request-context.ts";
import { PermissionCheck } from "../../service/access/permission-check.ts";

/**
 * A connection without valid credentials is closed after this long. The deadline leaves time for a
 * login to wait behind a full queue of password checks, which takes 4 s.
 */
export const LOGIN_DEADLINE_MS: number = LIMITS.loginMs.value;

/**
 * A dummy request for the permission check of a large frame, which happens before the frame is
 * decoded. Its content is irrelevant: only unauthenticated callers are checked this way, and they
 * are refused whatever they ask.
 */
const PLACEHOLDER_REQUEST: ClientRequest = {
  type: "Put",
  requestId: CONNECTION_REQUEST_ID,
  key: new Uint8Array(1),
  value: new Uint8Array(0),
  ifRevision: null,
  session: null,
};

/**
 * Any request except `Authenticate` and `ActAs`, which {@link RequestGate} handles itself because
 * they change the caller's identity. `Authenticate` logs in with a password. With `ActAs`, another
 * member names the user whose requests it is about to forward.
 */
export type AdmittedRequest = Exclude<ClientRequest, AuthenticateRequest | ActAsRequest>;

export interface RequestGateOptions {
  readonly connection: Connection;
  readonly access: AccessControl;
  readonly clock: Clock;
  readonly dispatch: (request: AdmittedRequest) => void;
  readonly refuse: (requestId: RequestId, refusal: Refusal) => void;
  /** {@link RequestGate.isQueueingRequests} has changed. */
  readonly onQueueingChanged: () => void;
  /**
   * Checks whether the node has capacity for this connection if `caller` becomes its user. Returns
   * null if so, otherwise a refusal.
   */
  readonly checkCapacityFor: (caller: Caller) => Refusal | null;
  /**
   * Counts the bytes of queued requests against the memory budget. A negative `bytes` returns that
   * amount to the budget.
   */
  readonly chargeQueuedBytes: (bytes: number) => void;
  /** The caller, or the validity of its credentials, may have changed. */
  readonly onCallerChanged: () => void;
  /** An `Authenticate` or an `ActAs` has succeeded. */
  readonly onIdentified: (requestId: RequestId) => void;
  /** A password was accepted. */
  readonly onLogin: () => void;
}

/**
 * Tracks the identity of one connection's caller, and admits its requests in order. A request may
 * have to wait for a password check, or for this node to apply the latest changes to users and
 * permissions ("catch up"). Later requests then queue behind the waiting request, and the
 * connection stops reading frames.
 */
export class RequestGate {
  /**
   * Who is using the connection. `principal` is the authenticated user. `node` is set if the caller
   * is itself a node. `via` names the member that forwards the user's requests, if any.
   */
  caller: Caller;
  readonly #options: RequestGateOptions;
  /**
   * The permission check for requests. If the node must catch up, this check waits once for the
   * whole queue, rather than once per request.
   */
  readonly #permissionCheck: PermissionCheck;
  /** The permission check for the next large frame, before it is decoded. */
  readonly #largeFrameCheck: PermissionCheck;
  #queuedRequests: { readonly request: ClientRequest; readonly bodyBytes: number }[] = [];
  /**
   * The number of {@link holdLaterRequests} calls not yet released. Requests are queued while it is
   * above 0.
   */
  #holdCount = 0;
  #isDraining = false;
  #loginTimer: Timer | null = null;

  constructor(options: RequestGateOptions) {
    const { connection, access } = options;
    const { remoteHello, remoteAddress: address, isEncrypted, remoteIdentity } = connection;
    this.#options = options;
    const hold = (): (() => void) => this.holdLaterRequests();
    this.#permissionCheck = new PermissionCheck(access, hold);
    this.#largeFrameCheck = new PermissionCheck(access, hold);
    this.caller = access.identify({ name: remoteHello.from, address, isEncrypted }, remoteIdentity);
    this.#updateLoginTimer();
  }

  get isQueueingRequests(): boolean {
    return this.#holdCount > 0;
  }

  receive(request: ClientRequest, bodyBytes: number): void {
    if (this.#holdCount === 0 && this.#tryAdmit(request)) return;
    this.#queuedRequests.push({ request, bodyBytes });
    this.#options.chargeQueuedBytes(bodyBytes);
  }

  /** Holds back later requests until the returned function is called. */
  holdLaterRequests(): () => void {
    this.#holdCount += 1;
    this.#options.onQueueingChanged();
    return () => {
      this.#holdCount -= 1;
      if (!this.#isDraining) this.#drain();
    };
  }

  /**
   * Null if the caller may send a large frame. `wait` means that the node must catch up first: call
   * again once {@link isQueueingRequests} is false.
   */
  checkLargeFrame(): Refusal | "wait" | null {
    const check = this.#largeFrameCheck;
    const decision = this.#isAuthenticated()
      ? null
      : check.authorize(PLACEHOLDER_REQUEST, this.caller);
    if (decision === "wait") return decision;
    const denial =
      decision === null ? null : check.deny(PLACEHOLDER_REQUEST.type, this.caller, decision);
    check.resetCatchUp();
    return denial;
  }

  /** Call when the caller's credentials may have become valid or invalid. */
  recheckCredentials(): void {
    this.#options.onCallerChanged();
    this.#updateLoginTimer();
  }

  close(): void {
    this.#cancelLoginTimer();
    this.#queuedRequests = [];
  }

  #updateLoginTimer(): void {
    if (this.#isAuthenticated() || !this.#options.connection.isOpen) {
      this.#cancelLoginTimer();
      return;
    }
    this.#loginTimer ??= this.#options.clock.after(LOGIN_DEADLINE_MS, () => {
      this.#loginTimer = null;
      if (!this.#isAuthenticated()) this.#closeUnauthenticated();
    });
  }

  /** Returns false if the request must be tried again once the node has caught up. */
  #tryAdmit(request: ClientRequest): boolean {
    const { dispatch, refuse } = this.#options;
    const { caller } = this;
    const decision = this.#permissionCheck.authorize(request, caller);
    if (decision === "wait") return false;
    if (decision !== null) {
      refuse(request.requestId, this.#permissionCheck.deny(request.type, caller, decision));
    } else if (request.type === "Authenticate") this.#logIn(request);
    else if (request.type === "ActAs") this.#actAs(request);
    else dispatch(request);
    return true;
  }

  #drain(): void {
    const { connection, onQueueingChanged, chargeQueuedBytes } = this.#options;
    this.#isDraining = true;
    let admitted = 0;
    for (const { request, bodyBytes } of this.#queuedRequests) {
      if (this.#holdCount > 0 || !connection.isOpen) break;
      // Release the bytes first, because an admitted request is charged anew.
      chargeQueuedBytes(-bodyBytes);
      if (!this.#tryAdmit(request)) {
        chargeQueuedBytes(bodyBytes);
        break;
      }
      admitted += 1;
    }
    this.#isDraining = false;
    this.#queuedRequests.splice(0, admitted);
    if (this.#holdCount > 0) return;
    this.#permissionCheck.resetCatchUp();
    onQueueingChanged();
  }

  #logIn(request: AuthenticateRequest): void {
    const { connection, access, refuse, checkCapacityFor, onLogin } = this.#options;
    const { requestId } = request;
    const address = connection.remoteAddress;
    const anonymous = { ...this.caller, address, principal: null, node: null, via: null };
    const release = this.holdLaterRequests();
    access.logIn(request, anonymous, (loginResult) => {
      const result =
        "code" in loginResult ? loginResult : (checkCapacityFor(loginResult) ?? loginResult);
      if ("code" in result) {
        this.caller = anonymous;
        refuse(requestId, result);
      } else {
        this.caller = result;
        connection.send({ type: "AuthenticateReply", requestId });
        onLogin();
        this.#options.onIdentified(requestId);
      }
      this.recheckCredentials();
      release();
    });
  }

  #actAs({ requestId, principal: requestedPrincipal, address, issuedAtMs }: ActAsRequest): void {
    const principal = withIssueTime(requestedPrincipal, issuedAtMs);
    const { node, via } = this.caller;
    this.caller = { ...this.caller, principal, address, node: null, via: node ?? via };
    const refusal = this.#options.checkCapacityFor(this.caller);
    if (refusal !== null) {
      // Hold back later requests forever. After the refusal below, the forwarding member tells its
      // clients that those requests were not applied, so none of them may run.
      this.holdLaterRequests();
      this.#options.refuse(requestId, refusal);
      this.#options.connection.close();
      return;
    }
    this.#options.onCallerChanged();
    this.#options.connection.send({ type: "AuthenticateReply", requestId });
    this.#options.onIdentified(requestId);
  }

  #isAuthenticated(): boolean {
    const { node, via } = this.caller;
    return (
      node !== null || via !== null || this.#options.access.policy.rightsOf(this.caller) !== null
    );
  }

  #closeUnauthenticated(): void {
    const { connection, refuse } = this.#options;
    if (!connection.isOpen) return;
    refuse(CONNECTION_REQUEST_ID, { code: "unauthenticated" });
    connection.close();
  }

  #cancelLoginTimer(): void {
    this.#loginTimer?.cancel();
    this.#loginTimer = null;
  }
}
