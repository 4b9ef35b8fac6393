import type { Configuration, Hello, NodeId } from "@quorate/wire";
import {
  ACCESS_CAPABILITY,
  BATCHES_CAPABILITY,
  HISTORY_CAPABILITY,
  LARGE_REVISIONS_CAPABILITY,
  LARGE_VALUES_CAPABILITY,
  STORE_CAPABILITY,
} from "@quorate/wire";
import type { StoreLevel } from "../kv/features.ts";
import { allMembers } from "../raft/index.ts";

/**
 * The highest store level that every member supports. A disconnected member counts as level 1,
 * because it may come back running any release.
 */
export function supportedLevel(
  configuration: Configuration,
  nodeId: NodeId,
  helloOf: (id: NodeId) => Pick<Hello, "capabilities"> | null,
): StoreLevel {
  const peers = allMembers(configuration).filter((id) => id !== nodeId);
  const allHave = (capability: string): boolean =>
    peers.every((id) => helloOf(id)?.capabilities.includes(capability) === true);
  if (allHave(LARGE_REVISIONS_CAPABILITY)) return 7;
  if (allHave(LARGE_VALUES_CAPABILITY)) return 6;
  if (allHave(ACCESS_CAPABILITY)) return 5;
  if (allHave(BATCHES_CAPABILITY)) return 4;
  if (allHave(HISTORY_CAPABILITY)) return 3;
  return allHave(STORE_CAPABILITY) ? 2 : 1;
}

/** Whether any other member serves etcd's API. Null if only a disconnected one might. */
export function anyPeerServesEtcd(
  configuration: Configuration,
  nodeId: NodeId,
  helloOf: (id: NodeId) => Pick<Hello, "etcdUrl"> | null,
): boolean | null {
  const hellos = allMembers(configuration)
    .filter((id) => id !== nodeId)
    .map((id) => helloOf(id));
  if (hellos.some((hello) => hello?.etcdUrl !== undefined)) return true;
  return hellos.includes(null) ? null : false;
}
