/*
 * Today's leader writes only at the base level or above. These let the request generator still
 * produce the logs that earlier releases wrote at lower levels, which every release must replay.
 */
import type { ClientRequest } from "@quorate/wire";
import {
  decodeCommand,
  encodeAnonymous,
  encodeCommand,
} from "../../../src/kv/commands/command-codec.ts";
import { KvStateMachine } from "../../../src/kv/kv-state-machine.ts";
import { BASE_LEVEL, hasFeature, type StoreLevel } from "../../../src/kv/primitives/features.ts";

/** Hides a low level from the node's other parts. Commands are still applied at the real one. */
export class WritableAtEveryLevel extends KvStateMachine {
  override get level(): StoreLevel {
    return Math.max(super.level, BASE_LEVEL) as StoreLevel;
  }
}

export function couldShareEntry({ type }: ClientRequest, level: StoreLevel): boolean {
  return hasFeature({ level }, type === "Txn" ? "batchedTransactions" : "batchedWrites");
}

/** The command as a leader at `level` logged it, or null if such a leader logged none of its kind. */
export function asLoggedAt(level: StoreLevel, data: Uint8Array): Uint8Array | null {
  const store = { level };
  if (level >= BASE_LEVEL) return data;
  const command = decodeCommand(data);
  if (command.kind === "invalid") return data;
  const isUnknown =
    (["maintain", "application"].includes(command.kind) && !hasFeature(store, "mvcc")) ||
    (command.kind === "beginEpoch" && !hasFeature(store, "epochs")) ||
    (command.kind === "markEtcdApi" && !hasFeature(store, "etcdApi")) ||
    (command.kind === "application" &&
      command.session !== null &&
      !hasFeature(store, "commandSessions"));
  if (isUnknown) return null;
  const { clusterTimeMs, session, principal = null } = command;
  if (hasFeature(store, "stamps")) {
    const allowsCompactCasEncoding = hasFeature(store, "guardedWrites");
    return encodeCommand(command, { ...command, allowsCompactCasEncoding });
  }
  const earlier =
    command.kind === "openSession" && !hasFeature(store, "randomSessionIds")
      ? { kind: command.kind, ttlMs: command.ttlMs }
      : command;
  const encode = hasFeature(store, "access") ? encodeCommand : encodeAnonymous;
  return encode(earlier, { clusterTimeMs, session, principal });
}
