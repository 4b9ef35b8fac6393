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
  /** The name of the member that vouches for `principal` and `address`, if the request is forwarded. */
  readonly via: string | null;
}

export type CallerMemory = Pick<Account, "reserve" | "tryCharge" | "release" | "largestBytes">;

/** What a front end passes to the service with every request. There is one per connection. */
export interface RequestContext {
  /** The sender of the request that is being handled. */
  readonly caller: Caller;
  /** Whether the caller's writes may share a log entry, and so a log index, with other writes. */
  readonly sharesEntries: boolean;
  /** Whether a follower forwards its requests to the leader, instead of replying `notLeader`. */
  readonly allowsForwarding: boolean;
  /**
   * The account in which the service reserves memory for the reply to a write. The front end must
   * charge that reply as soon as it gets it. Default: a temporary account of the caller's user,
   * which is closed in a microtask after the reply.
   */
  readonly memory?: CallerMemory;
  /**
   * Receives the leader's list of epochs (leadership periods, by which clients detect a restored
   * cluster). A forwarded reply may belong to an epoch that this node has not applied yet.
   */
  onLineage(update: HistoryUpdate): void;
  /** Backpressure: calls `build` once the caller can accept the reply, or refuses `request` itself. */
  whenWritable(request: ClientRequest, build: () => void): void;
  /**
   * Calls `listener` when the caller cancels the waiting query `requestId`, or at once if it
   * already has.
   */
  onCancel?(requestId: RequestId, listener: () => void): void;
  /** Holds back the caller's later requests until the returned function is called, to keep their order. */
  hold(): () => void;
}
