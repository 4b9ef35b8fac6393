/* Every client request, by type. All other lists of requests are derived from this one. */
export { getRequest as Get } from "./keys/get.ts";
export { putRequest as Put } from "./keys/put.ts";
export { deleteRequest as Delete } from "./keys/delete.ts";
export { statusRequest as Status } from "./cluster/status.ts";
export { moveLeaderRequest as MoveLeader } from "./cluster/move-leader.ts";
export { subscribeRequest as Subscribe } from "./cluster/subscribe.ts";
export { cancelRequest as Cancel } from "./cancel.ts";
export { openSessionRequest as OpenSession } from "./sessions/open-session.ts";
export { keepSessionRequest as KeepSession } from "./sessions/keep-session.ts";
export { closeSessionRequest as CloseSession } from "./sessions/close-session.ts";
export { changeMembersRequest as ChangeMembers } from "./cluster/change-members.ts";
export { setFaultsRequest as SetFaults } from "./lab/set-faults.ts";
export { rangeRequest as Range } from "./keys/range.ts";
export { historyRequest as History, revisionAtRequest as RevisionAt } from "./keys/history.ts";
export { txnRequest as Txn } from "./keys/txn.ts";
export { compactRequest as Compact } from "./keys/compact.ts";
export { watchRequest as Watch } from "./keys/watch.ts";
export { leaseGrantRequest as LeaseGrant } from "./leases/lease-grant.ts";
export { leaseRevokeRequest as LeaseRevoke } from "./leases/lease-revoke.ts";
export { leaseKeepAliveRequest as LeaseKeepAlive } from "./leases/lease-keep-alive.ts";
export { leaseTimeToLiveRequest as LeaseTimeToLive } from "./leases/lease-time-to-live.ts";
export { leasesRequest as Leases } from "./leases/leases.ts";
export { applyRequest as Apply } from "./keys/apply.ts";
export { aimFaultRequest as AimFault } from "./lab/aim-fault.ts";
export { readLogRequest as ReadLog } from "./lab/read-log.ts";
export { readTraceRequest as ReadTrace } from "./lab/read-trace.ts";
export { measureRequest as Measure } from "./lab/measure.ts";
export { enableForwardingRequest as EnableForwarding } from "./cluster/enable-forwarding.ts";
export { changeAccessRequest as ChangeAccess } from "./access/change-access.ts";
export { readAccessRequest as ReadAccess } from "./access/read-access.ts";
export { authenticateRequest as Authenticate } from "./access/authenticate.ts";
export { actAsRequest as ActAs } from "./access/act-as.ts";
export {
  closeBackupRequest as CloseBackup,
  openBackupRequest as OpenBackup,
  readBackupRequest as ReadBackup,
} from "./cluster/backup.ts";
export { readEntriesRequest as ReadEntries } from "./cluster/read-entries.ts";
export { foundRequest as Found } from "./cluster/found.ts";
export { uploadRequest as Upload } from "./cluster/upload.ts";
export { joinRequest as Join } from "./cluster/join.ts";
export { recoverRequest as Recover } from "./cluster/recover.ts";
export { readCopyRequest as ReadCopy } from "./cluster/read-copy.ts";
export { finishUpgradeRequest as FinishUpgrade } from "./cluster/finish-upgrade.ts";
