import type { LogEntry, Transaction } from "@quorate/wire";
import type { RaftDriver } from "../../driver/raft-driver.ts";
import { decodeCommand } from "../../kv/commands/command-codec.ts";
import type { KvResult } from "../../kv/commands/kv-result.ts";

/**
 * Explains why a stale read may miss a write, on a node that has not heard from a leader since it
 * started. Returns null if the node knows of no such write.
 * At startup a node applies its log up to the commit index stored on disk. After a crash that index
 * may be slightly behind, so later entries may also be committed. Returning an older value is
 * acceptable. But the node must not answer "not found" if one of those entries may have created the
 * key.
 * @param key the key that was read, or null to consider writes to any key.
 * @param isFound whether the read found the key.
 */
export function describeMissingWrite(
  key: Uint8Array | null,
  isFound: boolean,
  driver: RaftDriver<KvResult>,
): string | null {
  const { lastApplied } = driver;
  const { commitIndex, lastLogIndex, configuration } = driver.view();
  const isMember = configuration.voters.length > 0;
  if (!isMember) return "it is waiting to be added to the cluster, and has no data";
  if (lastApplied < commitIndex) {
    return `it has just started, and has applied only ${lastApplied} of ${commitIndex} committed entries`;
  }
  if (isFound) return null;
  for (let index = lastApplied + 1; index <= lastLogIndex; index += 1) {
    const entry = driver.entryAt(index);
    if (entry !== null && mayWrite(entry, key)) {
      return `entry ${index} of its log may affect the result, and is not known to be committed`;
    }
  }
  return null;
}

function mayWrite(entry: LogEntry, key: Uint8Array | null): boolean {
  if (entry.kind !== "command") return false;
  const command = decodeCommand(entry.data);
  if (command.kind === "invalid") return true;
  if (command.kind === "changeAccess") return false;
  const changes = "changes" in command ? command.changes : [command];
  return changes.some((change) =>
    change.kind === "txn"
      ? mayPut(change.transaction, key)
      : change.kind === "put" && matchesKey(change.key, key),
  );
}

function mayPut({ success, failure }: Transaction, key: Uint8Array | null): boolean {
  return [...success, ...failure].some((operation) =>
    operation.kind === "txn"
      ? mayPut(operation, key)
      : operation.kind === "put" && matchesKey(operation.key, key),
  );
}

function matchesKey(writtenKey: Uint8Array, key: Uint8Array | null): boolean {
  return key === null || Buffer.compare(writtenKey, key) === 0;
}
