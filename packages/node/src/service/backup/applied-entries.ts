import type {
  ClientReply,
  ClusterId,
  Epoch,
  LogEntry,
  HistoryPosition,
  ReadEntriesRequest,
} from "@quorate/wire";
import { encodeEntries } from "@quorate/wire";
import type { RaftDriver } from "../../driver/raft-driver.ts";
import type { KvStateMachine } from "../../kv/kv-state-machine.ts";
import { hasFeature } from "../../kv/features.ts";
import type { RaftView } from "../../raft/index.ts";
import type { Refusal } from "../refusal.ts";

/** A reply ends with the entry that reaches this size. Building one takes about a millisecond. */
const REPLY_BYTES = 512 * 1024;
/** Counted for each entry besides its data, which also bounds the number of small ones. */
const ENTRY_BYTES = 128;

export interface EntrySource {
  readonly identity: { readonly clusterId: ClusterId };
  readonly driver: Pick<RaftDriver<unknown>, "lastApplied" | "termAt" | "entryAt"> & {
    view(): Pick<RaftView, "origin">;
  };
  readonly store: Pick<KvStateMachine, "revision" | "epochs" | "hasApplication" | "level">;
  readonly wallMs: () => number;
}

/** Serves ReadEntries. Call after a read barrier, or a node that is merely behind would report a fork. */
export function readAppliedEntries(
  { identity, driver, store, wallMs }: EntrySource,
  { requestId, after }: ReadEntriesRequest,
): ClientReply | Refusal {
  const index = driver.lastApplied;
  // The term is unknown while a snapshot is being installed.
  const term = driver.termAt(index);
  if (term === null) {
    return { code: "behind", message: "this node has not loaded the cluster's data yet" };
  }
  const { number: epochNumber = 0, id: epochId = 0 } = store.epochs.at(-1) ?? {};
  const termAfter = after === null ? null : driver.termAt(after.index);
  const isForked =
    after !== null &&
    (after.index > index ||
      (termAfter ?? after.term) !== after.term ||
      after.revision > store.revision ||
      leavesEpochs(after, store.epochs));
  const entries: LogEntry[] = [];
  if (after !== null && termAfter !== null && !isForked) {
    for (let at = after.index + 1, bytes = 0; at <= index && bytes < REPLY_BYTES; at++) {
      const entry = driver.entryAt(at);
      if (entry === null) break;
      entries.push(entry);
      bytes += ENTRY_BYTES + entry.data.length;
    }
  }
  const { origin } = driver.view();
  return {
    type: "ReadEntriesReply",
    requestId,
    clusterId: identity.clusterId,
    origin: origin?.id ?? null,
    replaces: origin?.replaces ?? [],
    hasApplication: store.hasApplication && hasFeature(store, "mvcc"),
    timeMs: Math.round(wallMs()),
    applied: { index, term, revision: store.revision, epochNumber, epochId },
    isCompacted: after !== null && termAfter === null && !isForked,
    isForked,
    records: encodeEntries(entries),
  };
}

/** Whether the position's epoch is not in this history, or went further than it did here. */
function leavesEpochs(position: HistoryPosition, epochs: readonly Epoch[]): boolean {
  const { epochNumber, epochId, revision } = position;
  const at = epochNumber - (epochs[0]?.number ?? 1);
  // The store has forgotten that epoch.
  if (at < 0) return false;
  return epochs[at]?.id !== epochId || (epochs[at + 1]?.revision ?? revision) < revision;
}
