/* The types of the messages between clients and nodes. */
export type { ApplyReply, ApplyRequest } from "./requests/keys/apply.ts";
export type { EnableForwardingRequest } from "./requests/cluster/enable-forwarding.ts";
export type { CancelRequest } from "./requests/cancel.ts";
export type {
  ChangeMembersReply,
  ChangeMembersRequest,
  MembersChange,
} from "./requests/cluster/change-members.ts";
export type { CloseSessionRequest } from "./requests/sessions/close-session.ts";
export type { CompactReply, CompactRequest } from "./requests/keys/compact.ts";
export type { DeleteReply, DeleteRequest } from "./requests/keys/delete.ts";
export type { ErrorReply, Outcome } from "./requests/error-reply.ts";
export type { GetReply, GetRequest, KeyValue, ReadConsistency } from "./requests/keys/get.ts";
export type { ClientReply, ClientRequest } from "./requests/index.ts";
export type { KeepSessionRequest } from "./requests/sessions/keep-session.ts";
export type { LeaseGrantRequest } from "./requests/leases/lease-grant.ts";
export type { LeaseKeepAliveRequest } from "./requests/leases/lease-keep-alive.ts";
export type { LeaseReply } from "./requests/leases/lease-reply.ts";
export type { LeaseRevokeRequest } from "./requests/leases/lease-revoke.ts";
export type {
  LeaseTimeToLiveReply,
  LeaseTimeToLiveRequest,
} from "./requests/leases/lease-time-to-live.ts";
export type { LeasesReply, LeasesRequest } from "./requests/leases/leases.ts";
export type {
  FinishUpgradeReply,
  FinishUpgradeRequest,
} from "./requests/cluster/finish-upgrade.ts";
export type { MoveLeaderReply, MoveLeaderRequest } from "./requests/cluster/move-leader.ts";
export type { OpenSessionRequest } from "./requests/sessions/open-session.ts";
export type { PutReply, PutRequest } from "./requests/keys/put.ts";
export type { RangeReply, RangeRequest } from "./requests/keys/range.ts";
export type {
  HistoryCursor,
  HistoryReply,
  HistoryRequest,
  RecordedChange,
  RevisionAtReply,
  RevisionAtRequest,
} from "./requests/keys/history.ts";
export type { SessionReply } from "./requests/sessions/session-reply.ts";
export type { LinkFault, SetFaultsReply, SetFaultsRequest } from "./requests/lab/set-faults.ts";
export type { StatusReply, StatusRequest } from "./requests/cluster/status.ts";
export type {
  StreamDelta,
  StreamEvents,
  StreamGap,
  StreamMessage,
  StreamState,
  StreamTick,
  SubscribeRequest,
} from "./requests/cluster/subscribe.ts";
export type { TxnReply, TxnRequest } from "./requests/keys/txn.ts";
export type { WatchCreated, WatchEvents, WatchRequest } from "./requests/keys/watch.ts";
export type { SessionOperation, WritePosition } from "./requests/keys/write.ts";
export type * from "./node-event.ts";
export type * from "./node-status.ts";
export type * from "./ping.ts";
export type { AimFaultReply, AimFaultRequest } from "./requests/lab/aim-fault.ts";
export type * from "./requests/cluster/backup.ts";
export type * from "./requests/cluster/read-entries.ts";
export type { Measurement, MeasureReply, MeasureRequest } from "./requests/lab/measure.ts";
export type { DescribedEntry, ReadLogReply, ReadLogRequest } from "./requests/lab/read-log.ts";
export type { ReadTraceReply, ReadTraceRequest, TracePage } from "./requests/lab/read-trace.ts";
export type { ActAsRequest } from "./requests/access/act-as.ts";
export type { AuthenticateReply, AuthenticateRequest } from "./requests/access/authenticate.ts";
export type { ChangeAccessReply, ChangeAccessRequest } from "./requests/access/change-access.ts";
export type { AccessReply, ReadAccessRequest } from "./requests/access/read-access.ts";
export type { CopyReply, ReadCopyRequest } from "./requests/cluster/read-copy.ts";
export type { RecoverReply, RecoverRequest } from "./requests/cluster/recover.ts";
export type { FoundReply, FoundRequest } from "./requests/cluster/found.ts";
export type { UploadReply, UploadRequest } from "./requests/cluster/upload.ts";
export type { JoinReply, JoinRequest, JoinState } from "./requests/cluster/join.ts";
