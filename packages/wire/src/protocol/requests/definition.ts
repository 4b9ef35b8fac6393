import type { Codec } from "../codec/codec.ts";

/**
 * What serves a request. `session`: the node's side of the connection handles it directly.
 * `anyNode`: the node that receives it. `anyMember`: the same, but a removed node rejects it.
 * `leader`: only the leader serves it, unless it is stopping.
 */
export type AnsweredBy = "session" | "anyNode" | "anyMember" | "leader";

/**
 * Who may send a request while authentication is enabled. The admin and the role `root` have every
 * permission but `member`.
 *
 * - `open`: anyone. The request affects only the caller's own connection.
 * - `user`: any user.
 * - `keys`: a user whose roles cover the keys that the request reads or writes.
 * - `status`: any user, and any node of the cluster. Without `monitor` a user gets a reduced status.
 * - `monitor`: the roles `monitor`, `operator` and `faults`.
 * - `operate`: the role `operator`.
 * - `faults`, `application`, `backup`: the role of that name.
 * - `root`: nobody else.
 * - `node`: a node certificate of this cluster, whether or not its holder is a member.
 * - `member`: the certificate of a current member, even while authentication is disabled.
 */
export type Permission =
  | "open"
  | "user"
  | "keys"
  | "status"
  | "monitor"
  | "operate"
  | "faults"
  | "application"
  | "backup"
  | "root"
  | "node"
  | "member";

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
