/* The Maintenance service. */
import { type HexId, Message } from "../message.ts";
import { ResponseHeader } from "./shared.ts";

export const AlarmAction = { GET: 0, ACTIVATE: 1, DEACTIVATE: 2 } as const;
export const AlarmType = { NONE: 0, NOSPACE: 1, CORRUPT: 2 } as const;

export interface AlarmRequest {
  readonly action: number;
  readonly memberId: HexId;
  readonly alarm: number;
}
export const AlarmRequest: Message<AlarmRequest> = new Message("AlarmRequest", {
  action: [1, { values: AlarmAction }],
  memberId: [2, "memberId", "memberID"],
  alarm: [3, { values: AlarmType }],
});

export interface AlarmMember {
  readonly memberId: HexId;
  readonly alarm: number;
}
export const AlarmMember: Message<AlarmMember> = new Message("AlarmMember", {
  memberId: [1, "memberId", "memberID"],
  alarm: [2, { values: AlarmType }],
});

export interface AlarmResponse {
  readonly header: ResponseHeader | null;
  readonly alarms: readonly AlarmMember[];
}
export const AlarmResponse: Message<AlarmResponse> = new Message("AlarmResponse", {
  header: [1, ResponseHeader],
  alarms: [2, { repeated: AlarmMember }],
});

export interface StatusResponse {
  readonly header: ResponseHeader | null;
  readonly version: string;
  readonly dbSize: number;
  readonly leader: HexId;
  readonly raftIndex: number;
  readonly raftTerm: number;
  readonly raftAppliedIndex: number;
  readonly errors: readonly string[];
  readonly dbSizeInUse: number;
  readonly isLearner: boolean;
}
export const StatusResponse: Message<StatusResponse> = new Message("StatusResponse", {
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
});

export interface HashResponse {
  readonly header: ResponseHeader | null;
  readonly hash: number;
}
export const HashResponse: Message<HashResponse> = new Message("HashResponse", {
  header: [1, ResponseHeader],
  hash: [2, "uint32"],
});

export interface HashKvRequest {
  readonly revision: number;
}
export const HashKvRequest: Message<HashKvRequest> = new Message("HashKvRequest", {
  revision: [1, "int64"],
});

export interface HashKvResponse {
  readonly header: ResponseHeader | null;
  readonly hash: number;
  readonly compactRevision: number;
}
export const HashKvResponse: Message<HashKvResponse> = new Message("HashKvResponse", {
  header: [1, ResponseHeader],
  hash: [2, "uint32"],
  compactRevision: [3, "int64"],
});

export interface SnapshotResponse {
  readonly header: ResponseHeader | null;
  readonly remainingBytes: number;
  readonly blob: Uint8Array;
}
export const SnapshotResponse: Message<SnapshotResponse> = new Message("SnapshotResponse", {
  header: [1, ResponseHeader],
  remainingBytes: [2, "int64"],
  blob: [3, "bytes"],
});

export interface MoveLeaderRequest {
  readonly targetId: HexId;
}
export const MoveLeaderRequest: Message<MoveLeaderRequest> = new Message("MoveLeaderRequest", {
  targetId: [1, "memberId", "targetID"],
});
