/* The Maintenance service. */
import type { NodeStatus } from "@quorate/wire";
import { BackupPadder } from "@quorate/wire/backup";
import type { AlarmMember } from "@quorate/wire/etcd";
import { AlarmAction, AlarmType, Code, EtcdError } from "@quorate/wire/etcd";
import type { Backend } from "../../backend.ts";
import { etcdError } from "../../errors.ts";
import { etcdIdOf } from "../../ids.ts";
import type { Handler, Handlers } from "../../rpc.ts";
import { ETCD_VERSION } from "../../version.ts";
import { catchUp } from "../catch-up.ts";
import { memberWithId, statusOf } from "./members.ts";
import { hashKv } from "./hash-kv.ts";

/** These stand for the rights of the roles `operator` and `monitor`. They are never sent. */
const OPERATE = { type: "MoveLeader", requestId: 0, target: null } as const;
const MONITOR = { type: "Measure", requestId: 0, durationMs: 0 } as const;

type MaintenanceMethod =
  | "Status"
  | "Alarm"
  | "Defragment"
  | "Hash"
  | "HashKV"
  | "MoveLeader"
  | "Snapshot";

export function maintenanceHandlers(backend: Backend): Handlers<MaintenanceMethod> {
  return {
    Status: async (_request, call) => {
      const status = await statusOf(backend, call);
      const { clusterId, nodeId, leaderId, storeBytes = 0 } = status;
      const alarms = alarmsIn(status).map(alarmText);
      return {
        header: backend.header(),
        version: ETCD_VERSION,
        dbSize: storeBytes,
        dbSizeInUse: storeBytes,
        leader: leaderId === null ? null : etcdIdOf(clusterId, leaderId),
        raftIndex: status.commitIndex,
        raftTerm: status.currentTerm,
        raftAppliedIndex: status.lastApplied,
        errors: leaderId === null ? ["etcdserver: no leader", ...alarms] : alarms,
        isLearner: status.members.some(({ id, voter }) => id === nodeId && !voter),
      };
    },
    Alarm: alarm(backend),
    // Compaction already frees the memory, and the log is cut at each snapshot.
    Defragment: async (_request, call) => {
      await backend.senderOf(call).authorize(OPERATE);
      return { header: backend.header() };
    },
    Hash: async (_request, call) => {
      await backend.senderOf(call).authorize(MONITOR);
      const { stateHash, revision } = await statusOf(backend, call);
      return { header: backend.header(revision), hash: Number.parseInt(stateHash.slice(0, 8), 16) };
    },
    HashKV: hashKv(backend),
    Snapshot: snapshot(backend),
    MoveLeader: async ({ targetId }, call) => {
      await backend.senderOf(call).authorize(OPERATE);
      await catchUp(backend);
      const status = await statusOf(backend, call);
      const target = memberWithId(status, targetId);
      if (target?.voter !== true) throw etcdError(Code.failedPrecondition, "bad leader transferee");
      if (target.id !== status.leaderId) {
        await backend.send({ ...OPERATE, target: target.id }, call);
        await catchUp(backend);
      }
      return { header: backend.header() };
    },
  };
}

/** An alarm is a condition of this node, and not a stored flag: it lasts exactly as long as its cause. */
function alarm(backend: Backend): Handler<"Alarm"> {
  return async (request, call) => {
    if (request.action !== AlarmAction.GET) await backend.senderOf(call).authorize(OPERATE);
    const all = alarmsIn(await statusOf(backend, call));
    const alarms = all.filter((one) => [AlarmType.NONE, one.alarm].includes(request.alarm));
    if (request.action === AlarmAction.GET) return { header: backend.header(), alarms };
    if (request.action !== AlarmAction.DEACTIVATE) {
      throw new EtcdError(Code.unimplemented, "quorate: alarms cannot be raised by hand");
    }
    if (alarms.length === 0) return { header: backend.header() };
    const message = "quorate: an alarm ends by itself with its cause, which quorate why explains";
    throw new EtcdError(Code.failedPrecondition, message);
  };
}

function alarmsIn(status: NodeStatus): AlarmMember[] {
  const { storeBytes = 0, storeMaxBytes = Infinity, storageState, differsFrom = null } = status;
  const memberId = etcdIdOf(status.clusterId, status.nodeId);
  const isFull = storageState === "full" || storeBytes >= storeMaxBytes;
  return [
    ...(isFull ? [{ memberId, alarm: AlarmType.NOSPACE }] : []),
    ...(differsFrom === null ? [] : [{ memberId, alarm: AlarmType.CORRUPT }]),
  ];
}

function alarmText({ memberId, alarm: type }: AlarmMember): string {
  const name = type === AlarmType.NOSPACE ? "NOSPACE" : "CORRUPT";
  return `memberID:${BigInt(`0x${memberId ?? "0"}`)} alarm:${name} `;
}

/** Streams a backup in Quorate's format, padded so that `etcdctl snapshot save` keeps it. */
function snapshot(backend: Backend): Handler<"Snapshot"> {
  const { service, clock } = backend.parts;
  return async (_request, call, responses) => {
    // The stream belongs to the user, and so outlasts the token.
    const sender = backend.senderOf(call);
    const open = { type: "OpenBackup", requestId: 0, isStale: false } as const;
    const { handle, estimatedBytes } = await sender.send(open, call);
    const padder = new BackupPadder();
    let wake = (): void => undefined;
    responses.onDrain(() => wake());
    call.onEnd(() => wake());
    try {
      for (let sentBytes = 0; !call.isEnded;) {
        const { data, isLast } = await sender.send(
          { type: "ReadBackup", requestId: 0, handle },
          call,
        );
        const blob = padder.pass(data);
        sentBytes += blob.length;
        // Only an estimate, but clients may take 0 for the end.
        const remainingBytes = Math.max(1, estimatedBytes - sentBytes);
        responses.send({ header: backend.header(), remainingBytes, blob });
        if (isLast) break;
        await new Promise<void>((resolve) => {
          if (responses.isWritable || call.isEnded) clock.soon(resolve);
          else wake = resolve;
        });
      }
      responses.send({ header: backend.header(), blob: padder.finish() });
    } finally {
      // An etcd client never confirms that it has stored the file.
      const close = { type: "CloseBackup", requestId: 0, handle, isSaved: false } as const;
      service.handle(close, sender.context, () => undefined);
    }
  };
}
