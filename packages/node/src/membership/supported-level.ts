import type { Configuration, Hello, NodeId } from "@quorate/wire";
import {
  ACCESS_CAPABILITY,
  BATCHES_CAPABILITY,
  HISTORY_CAPABILITY,
  LARGE_REVISIONS_CAPABILITY,
  LARGE_VALUES_CAPABILITY,
  STORE_CAPABILITY,
} from "@quorate/wire";
import { NEWEST_LEVEL, type StoreLevel } from "../kv/primitives/features.ts";
import { allMembers } from "../raft/index.ts";

/** The highest store level that each member supports. Null for a disconnected one. */
export type MemberLevels = ReadonlyMap<NodeId, number | null>;

type Versioned = Pick<Hello, "capabilities" | "newestLevel">;

export function memberLevels(
  configuration: Configuration,
  nodeId: NodeId,
  helloOf: (id: NodeId) => Versioned | null,
): MemberLevels {
  return new Map(
    allMembers(configuration).map((id) => [
      id,
      id === nodeId ? NEWEST_LEVEL : levelOf(helloOf(id)),
    ]),
  );
}

function levelOf(hello: Versioned | null): number | null {
  if (hello === null) return null;
  const { capabilities, newestLevel } = hello;
  if (newestLevel !== undefined) return newestLevel;
  if (capabilities.includes(LARGE_REVISIONS_CAPABILITY)) return 7;
  if (capabilities.includes(LARGE_VALUES_CAPABILITY)) return 6;
  if (capabilities.includes(ACCESS_CAPABILITY)) return 5;
  if (capabilities.includes(BATCHES_CAPABILITY)) return 4;
  if (capabilities.includes(HISTORY_CAPABILITY)) return 3;
  return capabilities.includes(STORE_CAPABILITY) ? 2 : 1;
}

/**
 * The highest store level that every member supports. A disconnected member counts as level 1,
 * because it may come back running any release.
 */
export function supportedLevel(levels: MemberLevels): StoreLevel {
  return Math.min(NEWEST_LEVEL, ...[...levels.values()].map((level) => level ?? 1)) as StoreLevel;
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
