import type { NodeStatus, SecurityStatus } from "@quorate/wire";

/**
 * Reduces a node's status to what an unprivileged user may see. That is enough to find the leader
 * and the members, and to avoid a node that cannot serve. Counts and sizes describe other users'
 * data, so they are set to zero. Visible fields are copied by name, so that a field added to
 * `NodeStatus` is hidden by default.
 */
export function reducedStatus(status: NodeStatus): NodeStatus {
  const { clusterId, nodeId, incarnation, bootId, softwareVersion, address, retired } = status;
  const { role, currentTerm, leaderId, members, configurationIndex, storageState } = status;
  // `revision` and `lastApplied` are safe to show, because read replies contain them too.
  const { revision, lastApplied, electionTimeoutMs, heartbeatIntervalMs, messageDelayMs } = status;
  return {
    ...HIDDEN_FIELD_PLACEHOLDERS,
    clusterId,
    nodeId,
    incarnation,
    bootId,
    softwareVersion,
    format: status.format ?? null,
    newestFormat: status.newestFormat ?? null,
    stateMachineLog: status.stateMachineLog ?? null,
    isUpgradeHeld: status.isUpgradeHeld ?? false,
    address,
    retired,
    role,
    currentTerm,
    leaderId,
    members,
    // `origin` is a unique id that the cluster gets when it is created, restored or recovered.
    // `replaces` lists its earlier origins. Both are safe to show, because the connection handshake
    // contains them too.
    origin: status.origin ?? null,
    replaces: status.replaces ?? [],
    configurationIndex,
    storageState,
    revision,
    lastApplied,
    commitIndex: lastApplied,
    lastLogIndex: lastApplied,
    durableIndex: lastApplied,
    electionTimeoutMs,
    heartbeatIntervalMs,
    ...(messageDelayMs === undefined ? {} : { messageDelayMs }),
    security: reducedSecurity(status.security ?? null),
  };
}

function reducedSecurity(security: SecurityStatus | null): SecurityStatus | null {
  if (security === null) return null;
  const { mode, isAuthEnabled, listensBeyondLoopback, signer, certificateExpiresAtMs } = security;
  const hiddenFields = {
    trusted: [],
    plaintextPeers: [],
    plaintextClients: [],
    plaintextClientCount: 0,
  };
  return {
    mode,
    isAuthEnabled,
    listensBeyondLoopback,
    signer,
    certificateExpiresAtMs,
    ...hiddenFields,
  };
}

const HIDDEN_FIELD_PLACEHOLDERS = {
  pid: 0,
  uptimeMs: 0,
  dataDirectory: "",
  votedFor: null,
  votesGranted: null,
  firstLogIndex: 0,
  lastLogTerm: 0,
  logTail: [],
  keyCount: 0,
  peers: [],
  electionTimerLeft: null,
  electionTimerMs: null,
  clientConnections: 0,
  subscribers: 0,
  writesApplied: 0,
  readsServed: 0,
  requestsFailed: 0,
  residentBytes: 0,
  storageBytes: 0,
  persistP50Ms: null,
  persistP99Ms: null,
  commitP50Ms: null,
  commitP99Ms: null,
  snapshotIndex: 0,
  snapshotBytes: 0,
  sessions: 0,
  stateHash: "",
  faultsAllowed: false,
  faults: [],
} as const;
