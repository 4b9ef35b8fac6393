/* The types of the messages between clients and nodes. */
export type { ApplyReply, ApplyRequest } from "./requests/apply.ts";
export type { EnableForwardingRequest } from "./requests/enable-forwarding.ts";
export type { CancelRequest } from "./requests/cancel.ts";
export type {
  ChangeMembersReply,
  ChangeMembersRequest,
  MembersChange,
} from "./requests/change-members.ts";
export type { CloseSessionRequest } from "./requests/close-session.ts";
export type { CompactReply, CompactRequest } from "./requests/compact.ts";
export type { DeleteReply, DeleteRequest } from "./requests/delete.ts";
export type { ErrorReply, Outcome, RequestErrorCode } from "./requests/error-reply.ts";
export type { GetReply, GetRequest, KeyValue, ReadConsistency } from "./requests/get.ts";
export type { ClientReply, ClientRequest } from "./requests/index.ts";
export type { KeepSessionRequest } from "./requests/keep-session.ts";
export type { LeaseGrantRequest } from "./requests/lease-grant.ts";
export type { LeaseKeepAliveRequest } from "./requests/lease-keep-alive.ts";
export type { LeaseReply } from "./requests/lease-reply.ts";
export type { LeaseRevokeRequest } from "./requests/lease-revoke.ts";
export type {
  LeaseTimeToLiveReply,
  LeaseTimeToLiveRequest,
} from "./requests/lease-time-to-live.ts";
export type { LeasesReply, LeasesRequest } from "./requests/leases.ts";
export type { MoveLeaderReply, MoveLeaderRequest } from "./requests/move-leader.ts";
export type { OpenSessionRequest } from "./requests/open-session.ts";
export type { PutReply, PutRequest } from "./requests/put.ts";
export type { RangeReply, RangeRequest } from "./requests/range.ts";
export type { SessionReply } from "./requests/session-reply.ts";
export type { LinkFault, SetFaultsReply, SetFaultsRequest } from "./requests/set-faults.ts";
export type { StatusReply, StatusRequest } from "./requests/status.ts";
export type {
  StreamDelta,
  StreamEvents,
  StreamGap,
  StreamMessage,
  StreamState,
  StreamTick,
  SubscribeRequest,
} from "./requests/subscribe.ts";
export type { TxnReply, TxnRequest } from "./requests/txn.ts";
export type { WatchCreated, WatchEvents, WatchRequest } from "./requests/watch.ts";
export type { SessionOperation, WritePosition } from "./requests/write.ts";
export type * from "./node-event.ts";
export type * from "./node-status.ts";
export type * from "./ping.ts";
export type { AimFaultReply, AimFaultRequest } from "./requests/aim-fault.ts";
export type * from "./requests/backup.ts";
export type { Measurement, MeasureReply, MeasureRequest } from "./requests/measure.ts";
export type { DescribedEntry, ReadLogReply, ReadLogRequest } from "./requests/read-log.ts";
export type { ReadTraceReply, ReadTraceRequest, TracePage } from "./requests/read-trace.ts";
export type { ActAsRequest } from "./requests/act-as.ts";
export type { AuthenticateReply, AuthenticateRequest } from "./requests/authenticate.ts";
export type { ChangeAccessReply, ChangeAccessRequest } from "./requests/change-access.ts";
export type { AccessReply, ReadAccessRequest } from "./requests/read-access.ts";
export type { CopyReply, ReadCopyRequest } from "./requests/read-copy.ts";
export type { RecoverReply, RecoverRequest } from "./requests/recover.ts";
export type { FoundReply, FoundRequest } from "./requests/found.ts";
export type { UploadReply, UploadRequest } from "./requests/upload.ts";
export type { JoinReply, JoinRequest, JoinState } from "./requests/join.ts";
