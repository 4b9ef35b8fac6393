import type { Codec } from "../codec/codec.ts";

/**
 * Who answers a request. `session`: the node's side of the connection, by itself, at once. `anyNode`:
 * whichever node is asked. `anyMember`: the same, but one that was removed refuses it. `leader`: all
 * others refuse it, and so does a leader that stops.
 */
export type AnsweredBy = "session" | "anyNode" | "anyMember" | "leader";

/**
 * What a caller needs for a request. `connect`: sessions, and ending its own streams. `read` and `write`:
 * keys, leases and an application's commands. `monitor`: a node's status and events. `administer`: members,
 * compaction, faults, and the log, which shows every key.
 */
export type Permission = "connect" | "read" | "write" | "monitor" | "administer";

/** Everything about one request of clients that both sides have to know. */
export interface RequestDefinition<
  Request,
  Reply extends { readonly type: string },
  By extends AnsweredBy,
> {
  readonly answeredBy: By;
  readonly permission: Permission;
  /**
   * `read`: said twice it does no more than once, so the client repeats it until it is answered.
   * `write`: it does not, once a node may have it.
   */
  readonly effect: "read" | "write";
  /** What a node's hello must list: one that does not would refuse the request as unknown. */
  readonly capability?: string;
  readonly request: Codec<Request>;
  /** What may answer it, beside an ErrorReply. */
  readonly replies: { readonly [R in Reply as R["type"]]: Codec<R> };
}
