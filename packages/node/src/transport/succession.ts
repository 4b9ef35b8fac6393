import type { Hello, HelloRefused, NodeId, OriginId } from "@quorate/wire";

/**
 * Evidence that a restored or recovered cluster has superseded a node's cluster. Every restore or
 * recovery starts a new generation of the cluster, called a lineage. An origin is the unique id of
 * a lineage.
 */
export interface Replacement {
  /** The origin of the node's own, superseded lineage. */
  readonly origin: OriginId;
  /**
   * The peer whose handshake revealed the new cluster. If the peer dialed this node, this is its id
   * in the new cluster. If this node dialed, this is the id of the old member that it expected at
   * that address.
   */
  readonly witness: NodeId;
}

/** The origin of a node's lineage, and the origins of the lineages that it has superseded. */
export interface OwnLineage {
  readonly nodeId: NodeId;
  readonly origin: OriginId | null;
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
