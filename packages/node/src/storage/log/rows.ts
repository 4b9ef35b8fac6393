import type { EntryId } from "@quorate/wire";

import type { HardState, SnapshotPoint } from "../../raft/index.ts";
import { rowChecksum } from "./checksum.ts";
import type { DirectoryIdentity, PeerIdentity } from "../contracts/thread-messages.ts";

/*
 * These functions return the column values of a row, for every table except the log. The values are
 * in column order and omit `id`. The last one is the checksum of the others.
 */

export type Values = (string | number | null)[];

function withChecksum(values: Values): Values {
  return [...values, rowChecksum(...values)];
}

export function metaValues(identity: DirectoryIdentity): Values {
  const { formatVersion, clusterId, nodeId, incarnation, createdAt, bootNumber } = identity;
  return withChecksum([formatVersion, clusterId, nodeId, incarnation, createdAt, bootNumber]);
}

export function hardStateValues(hardState: HardState): Values {
  return withChecksum([hardState.currentTerm, hardState.votedFor, hardState.commitIndex]);
}

export function snapshotValues(point: SnapshotPoint): Values {
  const { lastIncludedIndex, lastIncludedTerm, configuration, configurationIndex } = point;
  const text = JSON.stringify(configuration);
  return withChecksum([lastIncludedIndex, lastIncludedTerm, text, configurationIndex]);
}

/**
 * The row of `log_bounds`. `beforeFirst` is the entry that precedes the log's first. `voteFloor` is
 * set if entries were lost to disk damage: the node then votes only for candidates whose logs are
 * at least that up to date.
 */
export function logBoundsValues(beforeFirst: EntryId, voteFloor: EntryId | null): Values {
  const floor = voteFloor === null ? [null, null] : [voteFloor.index, voteFloor.term];
  return withChecksum([beforeFirst.index, beforeFirst.term, ...floor]);
}

export function peerValues(nodeId: string, peer: PeerIdentity): Values {
  return withChecksum([nodeId, peer.incarnation, peer.bootNumber, peer.bootId]);
}
