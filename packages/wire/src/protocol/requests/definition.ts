import type { Codec } from "../codec/codec.ts";

/**
 * What serves a request. `session`: the node's side of the connection handles it directly.
 * `anyNode`: the node that receives it. `anyMember`: the same, but a removed node rejects it.
 * `leader`: only the leader serves it, unless it is stopping.
 */
export type AnsweredBy = "session" | "anyNode" | "anyMember" | "leader";

/**
 * The permission that a request needs. `connect`: sessions, and ending one's own streams. `read`
 * and `write`: keys, leases and application commands. `monitor`: a node's status and events.
 * `administer`: members, compaction, faults, and the log, which exposes every key.
 */
export type Permission = "connect" | "read" | "write" | "monitor" | "administer";

/** Everything that clients and nodes need to know about one request type. */
export interface RequestDefinition<
  Request,
  Reply extends { readonly type: string },
  By extends AnsweredBy,
> {
  readonly answeredBy: By;
  readonly permission: Permission;
  /**
   * `read`: the request is idempotent, so the client retries until it gets a reply. `write`: it is
   * not, so the client cannot blindly retry once a node may have received it.
   */
  readonly effect: "read" | "write";
  /**
   * The capability that the node's hello must list. Other nodes would reject the request as
   * unknown.
   */
  readonly capability?: string;
  readonly request: Codec<Request>;
  /** The possible replies, besides ErrorReply. */
  readonly replies: { readonly [R in Reply as R["type"]]: Codec<R> };
}
