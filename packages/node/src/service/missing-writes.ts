import type { LogEntry, LogIndex, Transaction } from "@quorate/wire";
import { decodeCommand } from "../kv/commands/command-codec.ts";

export interface MissingWritesOptions {
  /** False while the node waits to be added to a cluster. */
  readonly isMember: boolean;
  readonly lastApplied: LogIndex;
  /** Entries up to it are known to be committed, and are being applied. */
  readonly commitIndex: LogIndex;
  readonly lastLogIndex: LogIndex;
  readonly entryAt: (index: LogIndex) => LogEntry | null;
}

/**
 * What the state of this node, which has heard no leader since it started, may lack of `key` (null: of
 * any key); null: nothing that this node could know. A start knows from its disk what was committed, and applies that
 * first; but not of the last moments before a crash. What the log says of them may be committed or not:
 * a key that the state has is answered as it was before, one that it has not is not called missing.
 */
export function describeMissingWrite(
  key: Uint8Array | null,
  isFound: boolean,
  { isMember, lastApplied, commitIndex, lastLogIndex, entryAt }: MissingWritesOptions,
): string | null {
  if (!isMember) return "it waits to be added to the cluster, and has nothing of its state";
  if (lastApplied < commitIndex) {
    return `it has started, and has applied ${lastApplied} of ${commitIndex} committed entries`;
  }
  if (isFound) return null;
  for (let index = lastApplied + 1; index <= lastLogIndex; index += 1) {
    const entry = entryAt(index);
    if (entry !== null && mayWrite(entry, key)) {
      return `entry ${index} of its log writes it, and may be committed or not`;
    }
  }
  return null;
}

function mayWrite(entry: LogEntry, key: Uint8Array | null): boolean {
  if (entry.kind !== "command") return false;
  const command = decodeCommand(entry.data);
  if (command.kind === "invalid") return true;
  if (command.kind === "txn") return mayPut(command.transaction, key);
  const changes = command.kind === "changes" ? command.changes : [command];
  return changes.some((change) => change.kind === "put" && isSame(change.key, key));
}

function mayPut({ success, failure }: Transaction, key: Uint8Array | null): boolean {
  return [...success, ...failure].some((operation) =>
    operation.kind === "txn"
      ? mayPut(operation, key)
      : operation.kind === "put" && isSame(operation.key, key),
  );
}

function isSame(written: Uint8Array, key: Uint8Array | null): boolean {
  return key === null || Buffer.compare(written, key) === 0;
}
