/*
 * The messages of etcd's Maintenance service. Each field is declared as `[protobuf field number,
 * type, optional JSON name]`.
 */
import { type Decoded, messageOf } from "../message.ts";
import { ResponseHeader } from "./shared.ts";

export const AlarmAction = { GET: 0, ACTIVATE: 1, DEACTIVATE: 2 } as const;
export const AlarmType = { NONE: 0, NOSPACE: 1, CORRUPT: 2 } as const;

export const AlarmRequest = messageOf("AlarmRequest", {
  action: [1, { values: AlarmAction }],
  memberId: [2, "memberId", "memberID"],
  alarm: [3, { values: AlarmType }],
});
export type AlarmRequest = Decoded<typeof AlarmRequest>;

export const AlarmMember = messageOf("AlarmMember", {
  memberId: [1, "memberId", "memberID"],
  alarm: [2, { values: AlarmType }],
});
export type AlarmMember = Decoded<typeof AlarmMember>;

export const AlarmResponse = messageOf("AlarmResponse", {
  header: [1, ResponseHeader],
  alarms: [2, { repeated: AlarmMember }],
});
export type AlarmResponse = Decoded<typeof AlarmResponse>;

export const DowngradeAction = { VALIDATE: 0, ENABLE: 1, CANCEL: 2 } as const;

export const DowngradeRequest = messageOf("DowngradeRequest", {
  action: [1, { values: DowngradeAction }],
  version: [2, "string"],
});

export const DowngradeResponse = messageOf("DowngradeResponse", {
  header: [1, ResponseHeader],
  version: [2, "string"],
});

const DowngradeInfo = messageOf("DowngradeInfo", {
  enabled: [1, "bool"],
  targetVersion: [2, "string", "targetVersion"],
});

export const StatusResponse = messageOf("StatusResponse", {
  header: [1, ResponseHeader],
  version: [2, "string"],
  dbSize: [3, "int64", "dbSize"],
  leader: [4, "memberId"],
  raftIndex: [5, "int64", "raftIndex"],
  raftTerm: [6, "int64", "raftTerm"],
  raftAppliedIndex: [7, "int64", "raftAppliedIndex"],
  errors: [8, { repeated: "string" }],
  dbSizeInUse: [9, "int64", "dbSizeInUse"],
  isLearner: [10, "bool", "isLearner"],
  storageVersion: [11, "string", "storageVersion"],
  dbSizeQuota: [12, "int64", "dbSizeQuota"],
  downgradeInfo: [13, DowngradeInfo, "downgradeInfo"],
});
export type StatusResponse = Decoded<typeof StatusResponse>;

export const HashResponse = messageOf("HashResponse", {
  header: [1, ResponseHeader],
  hash: [2, "uint32"],
});
export type HashResponse = Decoded<typeof HashResponse>;

export const HashKvRequest = messageOf("HashKvRequest", {
  revision: [1, "int64"],
});
export type HashKvRequest = Decoded<typeof HashKvRequest>;

export const HashKvResponse = messageOf("HashKvResponse", {
  header: [1, ResponseHeader],
  hash: [2, "uint32"],
  compactRevision: [3, "int64"],
  hashRevision: [4, "int64"],
});
export type HashKvResponse = Decoded<typeof HashKvResponse>;

export const SnapshotResponse = messageOf("SnapshotResponse", {
  header: [1, ResponseHeader],
  remainingBytes: [2, "int64"],
  blob: [3, "bytes"],
  version: [4, "string"],
});
export type SnapshotResponse = Decoded<typeof SnapshotResponse>;

export const MoveLeaderRequest = messageOf("MoveLeaderRequest", {
  targetId: [1, "memberId", "targetID"],
});
export type MoveLeaderRequest = Decoded<typeof MoveLeaderRequest>;
