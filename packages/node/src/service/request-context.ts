import type { ClientRequest, HistoryUpdate, Permission, RequestId } from "@quorate/wire";
import type { Refusal } from "./refusal.ts";

/** The sender of a request, as far as its front end knows. */
export interface Caller {
  /** The name that the client gives itself. It is not authenticated. */
  readonly name: string;
  /** `host:port` of its connection. */
  readonly address: string;
}

/** What a front end passes to the service with every request. There is one per connection. */
export interface RequestContext {
  readonly caller: Caller;
  /** Whether its writes may share a log entry, and so an index, with other writes. */
  readonly sharesEntries: boolean;
  /** Whether a follower forwards its requests to the leader, instead of replying `notLeader`. */
  readonly allowsForwarding: boolean;
  /**
   * Receives the leader's epochs. A forwarded reply may belong to one that this node has not
   * applied yet.
   */
  onHistory(update: HistoryUpdate): void;
  /** Backpressure: calls `build` once the caller can accept a reply that may be large. */
  whenWritable(requestId: RequestId, build: () => void): void;
}

/** Decides whether a caller may make a request. Returns null to allow it. */
export type Policy = (
  caller: Caller,
  permission: Permission,
  request: ClientRequest,
) => Refusal | null;

export const ALLOW_ALL: Policy = () => null;
