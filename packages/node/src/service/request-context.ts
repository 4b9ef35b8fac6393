import type { ClientRequest, HistoryUpdate, Principal, RequestId } from "@quorate/wire";
import type { Account } from "../budget/account.ts";

/**
 * The sender of a request. It is immutable: a login creates a new Caller, and open streams keep the
 * one that opened them.
 */
export interface Caller {
  /** The name that the client gives itself. It is not authenticated. */
  readonly name: string;
  /** `host:port` of its connection. */
  readonly address: string;
  readonly isEncrypted: boolean;
  /** The authenticated identity. Whether that is still valid is checked for every request. */
  readonly principal: Principal | null;
  /** The node name in the caller's certificate, if the caller is a node acting on its own behalf. */
  readonly node: string | null;
  /**
   * If the request was forwarded, the name of the member that forwarded it. `principal` and
   * `address` are then as that member reported them.
   */
  readonly via: string | null;
}

export type CallerMemory = Pick<
  Account,
  "reserve" | "tryCharge" | "release" | "maxReservationBytes"
>;

/**
 * What an API front end (native or etcd) passes to the service with every request. There is one
 * context per connection.
 */
export interface RequestContext {
  /** The sender of the request that is being handled. */
  readonly caller: Caller;
  /** Whether the caller's writes may share a log entry, and so a log index, with other writes. */
  readonly mayShareLogEntries: boolean;
  /**
   * Whether a follower forwards the caller's requests to the leader, instead of replying
   * `notLeader`.
   */
  readonly allowsForwarding: boolean;
  /**
   * The caller's account in the node's memory budget. While a write is in progress, the service
   * reserves memory in this account for the reply. Once the front end gets the reply, it must
   * charge the reply's memory to the account itself.
   * If this field is absent, the service opens a temporary account for the caller's user, and
   * closes that account in a microtask after the reply.
   */
  readonly memory?: CallerMemory;
  /**
   * Called with the leader's list of epochs when a request is forwarded to the leader. An epoch is
   * a random id for one leader's term, and clients compare epochs to detect that the cluster was
   * restored. This node's own list is not enough, because the leader's reply may belong to an epoch
   * that this node does not know yet.
   */
  onHistoryUpdate(update: HistoryUpdate): void;
  /**
   * Backpressure: calls `build` once the caller can accept the reply. The front end may instead
   * refuse `request`, and then never calls `build`.
   */
  whenWritable(request: ClientRequest, build: () => void): void;
  /**
   * Calls `listener` when the caller cancels the waiting query `requestId`, or at once if it
   * already has.
   */
  onCancel?(requestId: RequestId, listener: () => void): void;
  /**
   * Delays the caller's later requests until the returned function is called, so that they cannot
   * overtake the current request.
   */
  holdLaterRequests(): () => void;
}

/**
 * The context in which a node asks a member for its status. Anonymous callers may not read that, so
 * it asks as the admin. No credentials are needed, because peers trust the principal that a member
 * attaches to a forwarded request.
 */
export function ownRequestContext(node: { nodeId: string; address: string }): RequestContext {
  const { nodeId: name, address } = node;
  const principal = { kind: "admin" } as const;
  return {
    caller: { name, address, isEncrypted: true, principal, node: null, via: null },
    mayShareLogEntries: false,
    allowsForwarding: false,
    onHistoryUpdate: () => undefined,
    whenWritable: (_request, build) => build(),
    holdLaterRequests: () => () => undefined,
  };
}
