import type { Configuration, Hello, NodeId } from "@quorate/wire";
import {
  ACCESS_CAPABILITY,
  BATCHES_CAPABILITY,
  HISTORY_CAPABILITY,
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
  if (allHave(ACCESS_CAPABILITY)) return 5;
  if (allHave(BATCHES_CAPABILITY)) return 4;
  if (allHave(HISTORY_CAPABILITY)) return 3;
  return allHave(STORE_CAPABILITY) ? 2 : 1;
}
