/* Every client request, by type. All other lists of requests are derived from this one. */
export { getRequest as Get } from "./get.ts";
export { putRequest as Put } from "./put.ts";
export { deleteRequest as Delete } from "./delete.ts";
export { statusRequest as Status } from "./status.ts";
export { moveLeaderRequest as MoveLeader } from "./move-leader.ts";
export { subscribeRequest as Subscribe } from "./subscribe.ts";
export { cancelRequest as Cancel } from "./cancel.ts";
export { openSessionRequest as OpenSession } from "./open-session.ts";
export { keepSessionRequest as KeepSession } from "./keep-session.ts";
export { closeSessionRequest as CloseSession } from "./close-session.ts";
export { changeMembersRequest as ChangeMembers } from "./change-members.ts";
export { setFaultsRequest as SetFaults } from "./set-faults.ts";
export { rangeRequest as Range } from "./range.ts";
export { txnRequest as Txn } from "./txn.ts";
export { compactRequest as Compact } from "./compact.ts";
export { watchRequest as Watch } from "./watch.ts";
export { leaseGrantRequest as LeaseGrant } from "./lease-grant.ts";
export { leaseRevokeRequest as LeaseRevoke } from "./lease-revoke.ts";
export { leaseKeepAliveRequest as LeaseKeepAlive } from "./lease-keep-alive.ts";
export { leaseTimeToLiveRequest as LeaseTimeToLive } from "./lease-time-to-live.ts";
export { leasesRequest as Leases } from "./leases.ts";
export { applyRequest as Apply } from "./apply.ts";
export { aimFaultRequest as AimFault } from "./aim-fault.ts";
export { readLogRequest as ReadLog } from "./read-log.ts";
export { readTraceRequest as ReadTrace } from "./read-trace.ts";
export { measureRequest as Measure } from "./measure.ts";
export { enableForwardingRequest as EnableForwarding } from "./enable-forwarding.ts";
export { changeAccessRequest as ChangeAccess } from "./change-access.ts";
export { readAccessRequest as ReadAccess } from "./read-access.ts";
export { authenticateRequest as Authenticate } from "./authenticate.ts";
export { actAsRequest as ActAs } from "./act-as.ts";
export {
  closeBackupRequest as CloseBackup,
  openBackupRequest as OpenBackup,
  readBackupRequest as ReadBackup,
} from "./backup.ts";
export { foundRequest as Found } from "./found.ts";
export { uploadRequest as Upload } from "./upload.ts";
export { joinRequest as Join } from "./join.ts";
export { recoverRequest as Recover } from "./recover.ts";
export { readCopyRequest as ReadCopy } from "./read-copy.ts";
