/* Implements etcd's Maintenance service: status, alarms, hashes, snapshots and leadership transfer. */
import type { NodeStatus } from "@quorate/wire";
import { BackupPadder } from "@quorate/wire/backup";
import type { AlarmMember } from "@quorate/wire/etcd";
import { AlarmAction, AlarmType, Code, DowngradeAction, EtcdError } from "@quorate/wire/etcd";
import { ALL_KEYS } from "../../../../kv/access/range-set.ts";
import type { Backend } from "../../backend.ts";
import { etcdError } from "../../errors.ts";
import { etcdIdOf } from "../../ids.ts";
import type { Handler, Handlers } from "../../rpc.ts";
import { ETCD_MINOR_VERSION, ETCD_VERSION } from "../../version.ts";
import { catchUp } from "../catch-up.ts";
import { WHOLE_RANGE } from "../kv/range-reads.ts";
import type { StepQueue } from "../kv/step-queue.ts";
import { memberWithEtcdId, readStatus } from "./members.ts";
import { hashKeys } from "./hash-kv.ts";

/**
 * Sample requests for permission checks. Permissions are defined for the requests of Quorate's own
 * protocol, not for etcd's methods. So to require the role `operator` or `monitor`, a handler
 * checks whether the caller may send a request that needs that role.
 */
const OPERATOR_REQUEST = { type: "MoveLeader", requestId: 0, target: null } as const;
const MONITOR_REQUEST = { type: "Measure", requestId: 0, durationMs: 0 } as const;
const READ_ALL_KEYS_REQUEST = {
  type: "Range",
  requestId: 0,
  consistency: "stale",
  maxStalenessMs: null,
  ...WHOLE_RANGE,
  ...ALL_KEYS,
} as const;

type MaintenanceMethod =
  | "Status"
  | "Alarm"
  | "Defragment"
  | "Downgrade"
  | "Hash"
  | "HashKV"
  | "MoveLeader"
  | "Snapshot";

export function maintenanceHandlers(
  backend: Backend,
  stepQueue: StepQueue,
): Handlers<MaintenanceMethod> {
  return {
    Status: async (_request, call) => {
      const status = await readStatus(backend, call);
      const { clusterId, nodeId, leaderId, storeBytes = 0, storeMaxBytes = 0 } = status;
      const alarms = activeAlarms(status).map(alarmText);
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
        storageVersion: ETCD_MINOR_VERSION,
        dbSizeQuota: storeMaxBytes,
        downgradeInfo: {},
      };
    },
    Alarm: alarmHandler(backend),
    // A no-op: compaction already frees the memory, and the log is truncated at each snapshot.
    Defragment: async (_request, call) => {
      await backend.senderOf(call).authorize(OPERATOR_REQUEST);
      return {};
    },
    Downgrade: downgradeHandler(backend),
    // Hashes only the key-value data. The rest of the state includes the cluster's clock and the
    // client sessions, which change even when no key does.
    Hash: async (_request, call) => {
      await backend.senderOf(call).authorize(MONITOR_REQUEST);
      if (backend.parts.store.revision < backend.revision) await catchUp(backend);
      const { header, hash } = await hashKeys(backend, stepQueue, 0, call);
      return { header, hash };
    },
    HashKV: async ({ revision }, call) => {
      // This read's result is unused. The read checks that the caller may read all keys, and waits
      // until the store has the writes that this node has acknowledged.
      await backend.send(
        { ...READ_ALL_KEYS_REQUEST, limit: 1, keysOnly: true, minRevision: backend.revision },
        call,
      );
      return await hashKeys(backend, stepQueue, revision, call);
    },
    Snapshot: snapshotHandler(backend),
    MoveLeader: async ({ targetId }, call) => {
      await backend.senderOf(call).authorize(OPERATOR_REQUEST);
      await catchUp(backend);
      const status = await readStatus(backend, call);
      const target = memberWithEtcdId(status, targetId);
      if (target?.voter !== true) throw etcdError(Code.failedPrecondition, "bad leader transferee");
      if (target.id !== status.leaderId) {
        await backend.send({ ...OPERATOR_REQUEST, target: target.id }, call);
        await catchUp(backend);
      }
      return { header: backend.header() };
    },
  };
}

/**
 * Refuses every request to downgrade. A request to cancel a downgrade succeeds, and does nothing.
 * Quorate reports an etcd version only to describe its API. No data format depends on that version,
 * so there is nothing to downgrade.
 */
function downgradeHandler(backend: Backend): Handler<"Downgrade"> {
  return async ({ action, version }, call) => {
    await backend.senderOf(call).authorize(OPERATOR_REQUEST);
    if (action === DowngradeAction.CANCEL) {
      return { header: backend.header(), version: ETCD_MINOR_VERSION.replace(/\.0$/u, "") };
    }
    if (!/^\d+\.\d+(?:\.\d+(?:[-+].+)?)?$/u.test(version)) {
      throw etcdError(Code.invalidArgument, "wrong downgrade target version format");
    }
    throw etcdError(Code.invalidArgument, "invalid downgrade target version");
  };
}

/**
 * Handles Alarm requests. Unlike etcd, Quorate does not store alarms. They are derived from this
 * node's current status, so an alarm ends as soon as its cause does.
 */
function alarmHandler(backend: Backend): Handler<"Alarm"> {
  return async (request, call) => {
    if (request.action !== AlarmAction.GET) {
      await backend.senderOf(call).authorize(OPERATOR_REQUEST);
    }
    const allAlarms = activeAlarms(await readStatus(backend, call));
    const alarms = allAlarms.filter((active) =>
      [AlarmType.NONE, active.alarm].includes(request.alarm),
    );
    if (request.action === AlarmAction.GET) return { header: backend.header(), alarms };
    if (request.action !== AlarmAction.DEACTIVATE) {
      throw new EtcdError(Code.unimplemented, "quorate: alarms cannot be raised by hand");
    }
    if (alarms.length === 0) return { header: backend.header() };
    const message = "quorate: an alarm ends by itself with its cause, which quorate why explains";
    throw new EtcdError(Code.failedPrecondition, message);
  };
}

function activeAlarms(status: NodeStatus): AlarmMember[] {
  const { storeBytes = 0, storeMaxBytes = Infinity, storageState, differsFrom = null } = status;
  const memberId = etcdIdOf(status.clusterId, status.nodeId);
  const isFull = storageState === "full" || storeBytes >= storeMaxBytes;
  return [
    ...(isFull ? [{ memberId, alarm: AlarmType.NOSPACE }] : []),
    ...((differsFrom ?? status.storageLoss ?? null) === null
      ? []
      : [{ memberId, alarm: AlarmType.CORRUPT }]),
  ];
}

function alarmText({ memberId, alarm: type }: AlarmMember): string {
  const name = type === AlarmType.NOSPACE ? "NOSPACE" : "CORRUPT";
  return `memberID:${BigInt(`0x${memberId ?? "0"}`)} alarm:${name} `;
}

/**
 * Streams a backup in Quorate's format. It is padded, because `etcdctl snapshot save` accepts only
 * files of certain sizes.
 */
function snapshotHandler(backend: Backend): Handler<"Snapshot"> {
  const { service, clock } = backend.parts;
  return async (_request, call, responses) => {
    // Resolve the user once, so that the stream continues after the call's token expires.
    const sender = backend.senderOf(call);
    const openRequest = {
      type: "OpenBackup",
      requestId: 0,
      isStale: false,
      omitsHistory: true,
    } as const;
    const { handle, estimatedBytes } = await sender.send(openRequest, call);
    const version = ETCD_MINOR_VERSION;
    const padder = new BackupPadder();
    let resumeSending = (): void => undefined;
    responses.onDrain(() => resumeSending());
    call.onEnd(() => resumeSending());
    try {
      for (let sentBytes = 0; !call.isEnded;) {
        const { data, isLast } = await sender.send(
          { type: "ReadBackup", requestId: 0, handle },
          call,
        );
        const blob = padder.pass(data);
        sentBytes += blob.length;
        // `remainingBytes` is only an estimate. It must not reach 0, because clients may read 0 as
        // the end of the stream.
        const remainingBytes = Math.max(1, estimatedBytes - sentBytes);
        responses.send({ header: backend.header(), remainingBytes, blob, version });
        if (isLast) break;
        await new Promise<void>((resolve) => {
          if (responses.isWritable || call.isEnded) clock.soon(resolve);
          else resumeSending = resolve;
        });
      }
      responses.send({ header: backend.header(), blob: padder.finish(), version });
    } finally {
      // An etcd client never confirms that it has stored the file.
      const closeRequest = { type: "CloseBackup", requestId: 0, handle, isSaved: false } as const;
      service.handle(closeRequest, sender.context, () => undefined);
    }
  };
}
