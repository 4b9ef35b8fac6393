import type { Hello, HelloRefused, NodeId, OriginId } from "@quorate/wire";

/**
 * Evidence that a node's cluster has been replaced (superseded) by a restored or recovered one.
 * Every restore or recovery starts a new generation of the cluster, called a lineage. Each lineage
 * has a unique id, called its origin.
 */
export interface Replacement {
  /** The origin of the node's own, superseded lineage. */
  readonly origin: OriginId;
  /**
   * The id of the peer whose handshake revealed the new cluster. On an inbound connection, that is
   * the peer's id in the new cluster. On an outbound connection, it is the id of the old member
   * that this node meant to dial.
   */
  readonly witness: NodeId;
}

/** Identifies a node and its lineage. */
export interface OwnLineage {
  readonly nodeId: NodeId;
  readonly origin: OriginId | null;
  /** The origins of the earlier lineages that this node's lineage has replaced. */
  readonly replaces: readonly OriginId[];
}

/**
 * For a peer with the same cluster id: returns a refusal if either node's lineage has superseded
 * the other's, and otherwise null
 * (docs/internals/decisions/0033-a-successor-ends-its-predecessor.md).
 */
export function checkNotSuperseded(own: OwnLineage, hello: Hello): HelloRefused | null {
  if (hello.origin !== undefined && own.replaces.includes(hello.origin)) {
    return replacedRefusal(hello.from, own.nodeId);
  }
  const isReplaced = own.origin !== null && hello.replaces?.includes(own.origin) === true;
  return isReplaced ? replacedRefusal(own.nodeId, hello.from) : null;
}

function replacedRefusal(former: NodeId, successor: NodeId): HelloRefused {
  return {
    type: "HelloRefused",
    code: "otherHistory",
    message: `${former} has the cluster's data from before a restore or recovery, and ${successor} the data that replaced it`,
    remedy: `stop the old ${former}, and start it with a new, empty data directory to join again`,
  };
}
