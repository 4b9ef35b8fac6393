import * as fc from "fast-check";

import { incrementOperation } from "../src/index.ts";
import type {
  AccessChange,
  Compare,
  Configuration,
  EntryKind,
  KeyRange,
  KeyRecord,
  LogEntry,
  MembersChange,
  MessageOf,
  MessageType,
  NodeEvent,
  NodeStatus,
  Operation,
  OperationAnswer,
  Principal,
  RangeSelection,
  SessionOperation,
  Transaction,
  TransactionAnswer,
  WatchEvent,
  WireMessage,
} from "../src/index.ts";
import { HELLO_REFUSAL_CODES, NODE_EVENT_KINDS, REQUEST_ERROR_CODES } from "../src/index.ts";

/*
 * Arbitraries for every wire message, for property tests. Values cover each field's whole range,
 * with a bias towards its bounds.
 */
import type { Shape } from "./arbitrary-values.ts";
import { foundingMessages } from "./founding-arbitraries.ts";
import { overviewMessages } from "./overview-arbitraries.ts";
import { foundersOf, withLineage, replaces } from "./arbitrary-lineage.ts";
import { revisionMessages } from "./arbitrary-revisions.ts";
import { recoveryMessages } from "./arbitrary-recovery.ts";
import { aimedFault, linkFault } from "./arbitrary-faults.ts";
import {
  address,
  bytes,
  identifier,
  integer,
  measure,
  message,
  name,
  orNull,
  prose,
  record,
  sometimesWith,
  text,
  waitingStatus,
} from "./arbitrary-values.ts";
import { applicationMessages } from "./application-arbitraries.ts";
import { backupMessages } from "./backup/backup-arbitraries.ts";

const entryKind: fc.Arbitrary<EntryKind> = fc.constantFrom("noop", "command", "configuration");

/** Entries of any index and term, in no order: what a run of records may hold. */
export const looseEntry: fc.Arbitrary<LogEntry> = record({
  index: fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER }),
  term: fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER }),
  kind: entryKind,
  data: bytes(),
});

const appendEntries: fc.Arbitrary<MessageOf<"AppendEntries">> = fc
  .record({
    prevLogIndex: fc.integer({ min: 0, max: 2 ** 53 - 100 }),
    prevLogTerm: fc.nat(2 ** 40),
    steps: fc.array(fc.record({ termStep: fc.nat(3), kind: entryKind, data: bytes() }), {
      maxLength: 8,
    }),
    termAhead: fc.nat(2 ** 40),
    leaderId: identifier,
    leaderCommit: integer,
    round: integer,
  })
  .map(({ prevLogIndex, prevLogTerm, steps, termAhead, leaderId, leaderCommit, round }) => {
    let term = prevLogTerm + 1;
    const entries = steps.map(({ termStep, kind, data }, offset) => {
      term += termStep;
      return { index: prevLogIndex + 1 + offset, term, kind, data };
    });
    return {
      type: "AppendEntries",
      term: term + termAhead,
      leaderId,
      prevLogIndex,
      prevLogTerm,
      leaderCommit,
      round,
      entries,
    };
  });

export const configuration: fc.Arbitrary<Configuration> = fc
  .record({
    ids: fc.uniqueArray(identifier, { minLength: 3, maxLength: 9 }),
    outgoing: fc.nat(3),
    learners: fc.nat(2),
    origin: fc.option(identifier, { nil: undefined }),
    replaced: replaces,
  })
  .map(({ ids, outgoing, learners, origin, replaced }) => ({
    voters: ids.slice(learners).toSorted(),
    votersOutgoing: ids.slice(learners).toSorted().slice(0, outgoing),
    learners: ids.slice(0, learners).toSorted(),
    staging: ids.slice(0, Math.min(learners, 1)).toSorted(),
    addresses: ids.toSorted().map((id, offset) => ({ id, address: `127.0.0.1:${7001 + offset}` })),
    retired: outgoing === 0 ? [] : [`-${outgoing}`.replace("-", "z")],
    ...(origin === undefined
      ? {}
      : { origin: { id: origin, founders: foundersOf(ids), ...replaced } }),
  }))
  .filter(
    ({ voters, learners, retired }) => !retired.some((id) => [...voters, ...learners].includes(id)),
  );

const MEMBER = {
  id: identifier,
  address,
  voter: fc.boolean(),
  role: fc.constantFrom("voter", "learner", "staging", "leaving"),
};

const NODE_STATUS: Shape<NodeStatus> = {
  origin: orNull(identifier),
  replaces: fc.array(identifier, { maxLength: 8 }),
  waiting: orNull(waitingStatus),
  clusterId: identifier,
  nodeId: identifier,
  incarnation: identifier,
  bootId: identifier,
  softwareVersion: name,
  pid: integer,
  uptimeMs: measure,
  address,
  dataDirectory: text(512),
  role: fc.constantFrom("follower", "preCandidate", "candidate", "leader"),
  currentTerm: integer,
  votedFor: orNull(identifier),
  leaderId: orNull(identifier),
  votesGranted: orNull(integer),
  commitIndex: integer,
  lastApplied: integer,
  firstLogIndex: integer,
  lastLogIndex: integer,
  lastLogTerm: integer,
  durableIndex: integer,
  logTail: fc.array(record({ term: integer, count: integer }), { maxLength: 5 }),
  revision: integer,
  keyCount: integer,
  members: fc.array(
    fc.oneof(
      record(MEMBER),
      record({ ...MEMBER, incoming: fc.constant(true as const) }),
      record({ ...MEMBER, etcdUrl: MEMBER.address }),
    ),
    { maxLength: 5 },
  ),
  peers: fc.array(
    record({
      id: identifier,
      connected: fc.boolean(),
      matchIndex: orNull(integer),
      nextIndex: orNull(integer),
      replication: fc.constantFrom(
        "probe" as const,
        "replicate" as const,
        "snapshot" as const,
        null,
      ),
      inFlightEntries: orNull(integer),
      lastContactMs: orNull(measure),
      roundTripMs: orNull(measure),
      snapshotOffset: orNull(integer),
      snapshotBytes: orNull(integer),
      catchUpRounds: orNull(integer),
      refusal: orNull(prose),
      lagging: fc.boolean(),
      receivedPerSecond: orNull(integer),
    }),
    { maxLength: 4 },
  ),
  electionTimerMs: orNull(measure),
  electionTimerLeft: orNull(fc.double({ min: 0, max: 1, noNaN: true })),
  electionTimeoutMs: measure,
  heartbeatIntervalMs: measure,
  clientConnections: integer,
  subscribers: integer,
  writesApplied: integer,
  readsServed: integer,
  requestsFailed: integer,
  residentBytes: integer,
  storageBytes: integer,
  persistP50Ms: orNull(measure),
  persistP99Ms: orNull(measure),
  commitP50Ms: orNull(measure),
  commitP99Ms: orNull(measure),
  configurationIndex: integer,
  snapshotIndex: integer,
  snapshotBytes: integer,
  storageState: fc.constantFrom("ok", "stalled", "full"),
  retired: fc.boolean(),
  sessions: integer,
  stateHash: fc.stringMatching(/^[0-9a-f]{0,16}$/u),
  storageShortage: fc.option(fc.constantFrom("the disk is full", ""), { nil: null }),
  format: orNull(integer),
  newestFormat: orNull(integer),
  isUpgradeHeld: fc.boolean(),
  storageLoss: fc.constantFrom(null, "raft.db was overwritten"),
  voteFloor: fc.option(fc.constant({ index: 9, term: 2 }), { nil: null }),
  snapshotFailure: fc.option(fc.constant("its snapshot failed its check"), { nil: null }),
  exclusion: fc.option(fc.constant("n2 is a copy; stop it"), { nil: null }),
  differsFrom: orNull(identifier),
  stateMachineLog: fc.constantFrom(null, "moving", "effects"),
  skippedHashVersion: fc.constantFrom(null, 0, 31),
  applicationHash: orNull(identifier),
  security: orNull(
    record({
      mode: fc.constantFrom("plaintext", "optional", "required"),
      isAuthEnabled: fc.boolean(),
      listensBeyondLoopback: fc.boolean(),
      signer: orNull(identifier),
      trusted: fc.array(identifier, { maxLength: 2 }),
      certificateExpiresAtMs: orNull(integer),
      plaintextPeers: fc.array(identifier, { maxLength: 2 }),
      plaintextClients: fc.array(
        record({ name: identifier, address: fc.constant("10.0.0.1:5000") }),
        { maxLength: 2 },
      ),
      plaintextClientCount: integer,
    }),
  ),
  storeBytes: integer,
  storeMaxBytes: integer,
  payloadBytes: orNull(integer),
  storeRoomBytes: orNull(integer),
  diskBytes: orNull(integer),
  stateMachineBytes: fc.option(integer),
  stateMachineMaxBytes: fc.option(integer),
  compactRevision: integer,
  oldestRevisionAtMs: orNull(integer),
  historyBytes: orNull(integer),
  historyShortenedBy: fc.constantFrom(null, "quota", "history-bytes"),
  leases: integer,
  expiringKeys: integer,
  watches: integer,
  lastBackupAtMs: fc.option(integer),
  faultsAllowed: fc.boolean(),
  faults: fc.array(linkFault, { maxLength: 3 }),
  aimedFaults: fc.array(aimedFault, { maxLength: 3 }),
};

/** Every field of a status. */
export const nodeStatusNames: readonly string[] = Object.keys(NODE_STATUS);

export const nodeStatus: fc.Arbitrary<NodeStatus> = record(NODE_STATUS);

const partOfNodeStatus = fc.record(NODE_STATUS, {
  requiredKeys: [],
  noNullPrototype: true,
}) as fc.Arbitrary<Partial<NodeStatus>>;

/** Ordinary names, mixed with names that objects inherit or that JavaScript treats specially. */
const detailName = fc.oneof(
  fc.stringMatching(/^[A-Za-z][A-Za-z0-9]{0,20}$/u),
  fc.constantFrom("constructor", "hasOwnProperty", "toJSON", "toString", "length"),
);

const detail = fc.oneof(
  prose,
  fc.double({ noNaN: true, noDefaultInfinity: true }).map((value) => value + 0),
  fc.integer(),
  fc.boolean(),
  fc.constant(null),
);

export const nodeEvent: fc.Arbitrary<NodeEvent> = record({
  sequence: integer,
  kind: fc.constantFrom(...NODE_EVENT_KINDS, "ofALaterRelease" as never),
  severity: fc.constantFrom("info", "good", "warning", "bad"),
  term: integer,
  wallMs: measure,
  monotonicMs: measure,
  text: prose,
  details: fc.dictionary(detailName, detail, { maxKeys: 5, noNullPrototype: true }),
});

const nodeHello = {
  protocolVersion: integer,
  clusterId: orNull(identifier),
  to: orNull(identifier),
  incarnation: orNull(identifier),
  bootId: identifier,
  advertiseAddress: orNull(address),
  softwareVersion: name,
  capabilities: fc.array(name, { maxLength: 16 }),
  bootNumber: orNull(integer),
  configurationIndex: orNull(integer),
};

const found = record({
  value: bytes(),
  createRevision: integer,
  modRevision: integer,
  version: integer,
});

const leaseId = fc.stringMatching(/^[1-9a-f][0-9a-f]{0,15}$/u);

const keyRecord: fc.Arbitrary<KeyRecord> = record({
  key: bytes(),
  createRevision: integer,
  modRevision: integer,
  version: integer,
  value: bytes(),
  lease: orNull(leaseId),
});

const keyRange: Shape<KeyRange> = { key: bytes(), rangeEnd: bytes() };

const selection: Shape<RangeSelection> = {
  ...keyRange,
  revision: integer,
  limit: integer,
  sortOrder: fc.constantFrom("none", "ascend", "descend"),
  sortTarget: fc.constantFrom("key", "version", "create", "mod", "value"),
  keysOnly: fc.boolean(),
  countOnly: fc.boolean(),
  minModRevision: integer,
  maxModRevision: integer,
  minCreateRevision: integer,
  maxCreateRevision: integer,
};

const result = fc.constantFrom("equal", "greater", "less", "notEqual");

const compare: fc.Arbitrary<Compare> = fc.oneof<fc.Arbitrary<Compare>[]>(
  record({
    ...keyRange,
    result,
    target: fc.constantFrom("version", "create", "mod"),
    operand: integer,
  }),
  record({ ...keyRange, result, target: fc.constant("value"), operand: bytes() }),
  record({ ...keyRange, result, target: fc.constant("lease"), operand: orNull(leaseId) }),
);

/** Nested up to three deep. */
const { transaction, answer } = fc.letrec<{
  operation: Operation;
  transaction: Transaction;
  response: OperationAnswer;
  answer: TransactionAnswer;
}>((tie) => ({
  operation: fc.oneof(
    { maxDepth: 3, depthIdentifier: "txn" },
    record({
      kind: fc.constant("put"),
      key: bytes(),
      value: bytes(),
      lease: orNull(leaseId),
      ignoreValue: fc.boolean(),
      ignoreLease: fc.boolean(),
      prevKv: fc.boolean(),
    }),
    fc
      .tuple(bytes(), fc.maxSafeInteger(), orNull(leaseId))
      .map((fields) => incrementOperation(...fields)),
    record({ kind: fc.constant("range"), ...selection }),
    record({ kind: fc.constant("deleteRange"), ...keyRange, prevKv: fc.boolean() }),
    tie("transaction").map((nested) => ({ kind: "txn" as const, ...nested })),
  ),
  transaction: record({
    compare: fc.array(compare, { maxLength: 3 }),
    success: fc.array(tie("operation"), { maxLength: 3 }),
    failure: fc.array(tie("operation"), { maxLength: 3 }),
  }),
  response: fc.oneof(
    { maxDepth: 3, depthIdentifier: "txn" },
    record({ kind: fc.constant("put"), prevKv: orNull(keyRecord) }),
    record({
      kind: fc.constant("range"),
      kvs: fc.array(keyRecord, { maxLength: 3 }),
      count: integer,
      more: fc.boolean(),
    }),
    record({
      kind: fc.constant("deleteRange"),
      deleted: integer,
      prevKvs: fc.array(keyRecord, { maxLength: 3 }),
    }),
    tie("answer").map((nested) => ({ kind: "txn" as const, ...nested })),
  ),
  answer: record({
    succeeded: fc.boolean(),
    responses: fc.array(tie("response"), { maxLength: 3 }),
  }),
}));

const EXPIRED = { reason: "expired" } as const;
const eventFields = { kv: keyRecord, prevKv: orNull(keyRecord) };
const watchEvent: fc.Arbitrary<WatchEvent> = fc.oneof(
  record({ type: fc.constant("put"), ...eventFields }),
  sometimesWith(record({ type: fc.constant("delete"), ...eventFields }), fc.constant(EXPIRED)),
);
const recordedChange = record({ kv: keyRecord, timeMs: orNull(integer), user: orNull(name) });

const sessionOperation: fc.Arbitrary<SessionOperation> = record({
  sessionId: integer,
  serial: integer,
  ackedBelow: integer,
});

const membersChange: fc.Arbitrary<MembersChange> = fc.oneof<fc.Arbitrary<MembersChange>[]>(
  record({ kind: fc.constant("add"), id: identifier, address, asLearner: fc.boolean() }),
  record({ kind: fc.constantFrom("promote", "remove"), id: identifier }),
  record({ kind: fc.constant("replace"), id: identifier, withId: identifier, address }),
  record({ kind: fc.constant("updateAddress"), id: identifier, address }),
);

const epochs = fc
  .tuple(
    fc.integer({ min: 1, max: 2 ** 40 }),
    fc.array(fc.tuple(integer, integer), { maxLength: 4 }),
  )
  .map(([first, rest]) => rest.map(([id, revision], at) => ({ number: first + at, id, revision })));

function oneOf<const T extends string>(...words: T[]): fc.Arbitrary<T> {
  return fc.constantFrom(...words);
}

const keyPermission = record({ type: oneOf("read", "write", "readwrite"), ...keyRange });
const userCertificate = record({ serial: name, expiresAtMs: integer, issuer: name });
const accessChange: fc.Arbitrary<AccessChange> = fc.oneof(
  record({ kind: oneOf("addUser", "setPassword"), user: name, password: orNull(prose) }),
  record({ kind: oneOf("deleteUser"), user: name }),
  record({ kind: oneOf("grantRole", "revokeRole"), user: name, role: name }),
  record({ kind: oneOf("addRole", "deleteRole"), role: name }),
  record({ kind: oneOf("grantPermission"), role: name, permission: keyPermission }),
  record({ kind: oneOf("revokePermission"), role: name, range: record(keyRange) }),
  record({ kind: oneOf("addCertificate"), user: name, certificate: userCertificate }),
  record({ kind: oneOf("revokeCertificate"), user: name, serial: name }),
  record({ kind: oneOf("requireTls", "enableAuth", "disableAuth") }),
);
const principal: fc.Arbitrary<Principal> = fc.oneof(
  record({ kind: oneOf("admin") }),
  record({
    kind: oneOf("user"),
    name,
    credential: fc.oneof(
      record({ kind: oneOf("certificate", "externalCertificate"), serial: name }),
      record({ kind: oneOf("password"), version: integer }),
    ),
  }),
);
const historyCursor = record({ revision: integer, sub: integer, key: orNull(bytes()) });
const few = { maxLength: 3 };

const readRequest = { term: integer, requestId: integer };

/** One arbitrary for each message type: a new type without one does not compile. */
export const messagesByType: { readonly [T in MessageType]: fc.Arbitrary<MessageOf<T>> } = {
  Hello: fc.oneof(
    withLineage(message("Hello", { ...nodeHello, from: identifier, role: fc.constant("peer") })),
    message("Hello", { ...nodeHello, from: identifier, role: fc.constant("peer"), epochs }),
    message("Hello", { ...nodeHello, from: name, role: fc.constant("client") }),
  ),
  HelloRefused: message("HelloRefused", {
    code: fc.constantFrom(...HELLO_REFUSAL_CODES),
    message: prose,
    remedy: prose,
  }),
  HistoryUpdate: message("HistoryUpdate", { origin: fc.option(identifier), epochs }),
  Ping: message("Ping", { nonce: integer }),
  Pong: fc.oneof(
    message("Pong", { nonce: integer }),
    message("Pong", { nonce: integer, busyMs: fc.integer({ min: 1 }) }),
    message("Pong", { nonce: integer, wallMs: fc.integer({ min: 1 }) }),
  ),
  Fragment: message("Fragment", { isFirst: fc.boolean(), roundTripMs: integer, data: bytes() }),
  RequestVote: message("RequestVote", {
    term: integer,
    candidateId: identifier,
    lastLogIndex: integer,
    lastLogTerm: integer,
    leadershipTransfer: fc.boolean(),
  }),
  RequestVoteReply: message("RequestVoteReply", { term: integer, voteGranted: fc.boolean() }),
  PreVote: message("PreVote", {
    term: integer,
    candidateId: identifier,
    lastLogIndex: integer,
    lastLogTerm: integer,
  }),
  PreVoteReply: message("PreVoteReply", {
    term: integer,
    preVoteTerm: integer,
    voteGranted: fc.boolean(),
  }),
  AppendEntries: appendEntries,
  AppendEntriesReply: message("AppendEntriesReply", {
    term: integer,
    success: fc.boolean(),
    prevLogIndex: integer,
    matchIndex: integer,
    conflictTerm: orNull(integer),
    conflictIndex: integer,
    round: integer,
    freeBytes: integer,
    windowBytes: integer,
  }),
  TimeoutNow: message("TimeoutNow", { term: integer, leaderId: identifier }),
  ReadIndex: message("ReadIndex", readRequest),
  ReadIndexReply: message("ReadIndexReply", { ...readRequest, readIndex: orNull(integer) }),
  InstallSnapshot: message("InstallSnapshot", {
    term: integer,
    leaderId: identifier,
    lastIncludedIndex: integer,
    lastIncludedTerm: integer,
    configuration,
    configurationIndex: integer,
    snapshotId: identifier,
    totalBytes: integer,
    offset: integer,
    data: bytes(),
    done: fc.boolean(),
  }),
  InstallSnapshotReply: message("InstallSnapshotReply", {
    term: integer,
    lastIncludedIndex: integer,
    snapshotId: identifier,
    nextOffset: integer,
    installed: fc.boolean(),
    windowBytes: integer,
  }),
  Get: message("Get", {
    requestId: integer,
    key: bytes(),
    consistency: fc.constantFrom("linearizable", "stale"),
    maxStalenessMs: orNull(measure),
    minRevision: integer,
  }),
  Put: message("Put", {
    requestId: integer,
    key: bytes(),
    value: bytes(70_000),
    ifRevision: orNull(integer),
    session: orNull(sessionOperation),
  }),
  Delete: message("Delete", {
    requestId: integer,
    key: bytes(),
    ifRevision: orNull(integer),
    session: orNull(sessionOperation),
  }),
  OpenSession: message("OpenSession", { requestId: integer }),
  KeepSession: message("KeepSession", { requestId: integer, sessionId: integer }),
  CloseSession: message("CloseSession", { requestId: integer, sessionId: integer }),
  ChangeMembers: message("ChangeMembers", {
    requestId: integer,
    change: membersChange,
    expectedConfigurationIndex: orNull(integer),
    force: fc.boolean(),
    dryRun: fc.boolean(),
  }),
  SetFaults: message("SetFaults", {
    requestId: integer,
    rules: fc.array(linkFault, { maxLength: 4 }),
    ttlMs: measure,
  }),
  AimFault: message("AimFault", { requestId: integer, fault: orNull(aimedFault), ttlMs: measure }),
  ExpireTimer: message("ExpireTimer", { requestId: integer }),
  ExpireTimerReply: message("ExpireTimerReply", { requestId: integer }),
  AimFaultReply: message("AimFaultReply", { requestId: integer }),
  ReadLog: message("ReadLog", { requestId: integer, lastIndex: orNull(integer), count: integer }),
  ReadLogReply: message("ReadLogReply", {
    requestId: integer,
    entries: fc.array(
      record({ index: integer, term: integer, kind: name, text: prose, outcome: name }),
      few,
    ),
  }),
  ReadTrace: message("ReadTrace", {
    requestId: integer,
    bootId: orNull(identifier),
    position: integer,
  }),
  ReadTraceReply: message("ReadTraceReply", {
    requestId: integer,
    bootId: identifier,
    position: integer,
    isFresh: fc.boolean(),
    hasMore: fc.boolean(),
    line: bytes(64),
  }),
  ...backupMessages,
  Status: fc.oneof(
    message("Status", { requestId: integer }),
    message("Status", { requestId: integer, member: identifier }),
    message("Status", { requestId: integer, leadWaitMs: measure.filter((ms) => ms > 0) }),
  ),
  FinishUpgrade: message("FinishUpgrade", { requestId: integer, dryRun: fc.boolean() }),
  FinishUpgradeReply: message("FinishUpgradeReply", {
    requestId: integer,
    previousFormat: integer,
    format: integer,
  }),
  MoveLeader: message("MoveLeader", { requestId: integer, target: orNull(identifier) }),
  Subscribe: message("Subscribe", {
    requestId: integer,
    resume: orNull(record({ bootId: identifier, sequence: integer })),
    stateRateMaxHz: fc.integer({ min: 1, max: 50 }),
    eventBacklogMax: integer,
  }),
  EnableForwarding: message("EnableForwarding", { requestId: integer }),
  ChangeAccess: message("ChangeAccess", {
    requestId: integer,
    changes: fc.array(accessChange, few),
  }),
  ChangeAccessReply: message("ChangeAccessReply", { requestId: integer, accessRevision: integer }),
  ...foundingMessages,
  ...recoveryMessages,
  Join: message("Join", {
    requestId: integer,
    id: identifier,
    address,
    mayReplace: fc.boolean(),
    staysLearner: fc.boolean(),
  }),
  JoinReply: message("JoinReply", {
    requestId: integer,
    state: oneOf("waiting", "admitted", "done", "retired"),
    staysLearner: fc.boolean(),
    obstacle: prose,
  }),
  ReadAccess: message("ReadAccess", { requestId: integer }),
  AccessReply: message("AccessReply", {
    requestId: integer,
    accessRevision: integer,
    isTlsRequired: fc.boolean(),
    isAuthEnabled: fc.boolean(),
    users: fc.array(
      record({
        name,
        roles: fc.array(name, few),
        hasPassword: fc.boolean(),
        certificates: fc.array(userCertificate, few),
        revokedSerials: fc.array(name, few),
      }),
      few,
    ),
    roles: fc.array(record({ name, permissions: fc.array(keyPermission, few) }), few),
  }),
  Authenticate: message("Authenticate", { requestId: integer, user: name, password: prose }),
  AuthenticateReply: message("AuthenticateReply", { requestId: integer }),
  ActAs: message("ActAs", { requestId: integer, principal: orNull(principal), address }),
  Cancel: message("Cancel", { requestId: integer }),
  Range: message("Range", {
    requestId: integer,
    consistency: fc.constantFrom("linearizable", "stale"),
    maxStalenessMs: orNull(measure),
    minRevision: integer,
    ...selection,
  }),
  RangeReply: message("RangeReply", {
    requestId: integer,
    revision: integer,
    kvs: fc.array(keyRecord, { maxLength: 4 }),
    count: integer,
    rest: orNull(record(keyRange)),
    ageMs: measure,
  }),
  History: message("History", {
    requestId: integer,
    ...keyRange,
    fromRevision: integer,
    toRevision: integer,
    limit: integer,
    isOldestFirst: fc.boolean(),
    cursor: orNull(historyCursor),
  }),
  HistoryReply: message("HistoryReply", {
    requestId: integer,
    revision: integer,
    compactRevision: integer,
    changes: fc.array(sometimesWith(recordedChange, fc.constant(EXPIRED)), few),
    rest: orNull(historyCursor),
  }),
  ...overviewMessages,
  RevisionAt: message("RevisionAt", { requestId: integer, timeMs: integer }),
  RevisionAtReply: message("RevisionAtReply", { requestId: integer, revision: integer }),
  Txn: message("Txn", { requestId: integer, session: orNull(sessionOperation), transaction }),
  TxnReply: message("TxnReply", {
    requestId: integer,
    index: integer,
    term: integer,
    revision: integer,
    answer,
  }),
  ...revisionMessages(sessionOperation),
  Watch: fc
    .tuple(
      message("Watch", {
        requestId: integer,
        ...keyRange,
        startRevision: integer,
        prevKv: fc.boolean(),
        noPut: fc.boolean(),
        noDelete: fc.boolean(),
        minRevision: integer,
      }),
      fc.constantFrom({}, { wantsProgress: true as const }),
    )
    .map(([watch, later]) => ({ ...watch, ...later })),
  WatchCreated: message("WatchCreated", {
    requestId: integer,
    revision: integer,
    startRevision: integer,
  }),
  WatchEvents: fc.record(
    {
      type: fc.constant("WatchEvents" as const),
      requestId: integer,
      revision: integer,
      isPart: fc.boolean(),
      events: fc.array(watchEvent, { maxLength: 4 }),
      alsoFor: fc.array(integer, { minLength: 1, maxLength: 4 }),
    },
    { requiredKeys: ["type", "requestId", "revision", "isPart", "events"], noNullPrototype: true },
  ),
  LeaseGrant: message("LeaseGrant", {
    requestId: integer,
    session: orNull(sessionOperation),
    leaseId,
    ttlMs: integer,
  }),
  LeaseRevoke: message("LeaseRevoke", {
    requestId: integer,
    session: orNull(sessionOperation),
    leaseId,
  }),
  LeaseKeepAlive: message("LeaseKeepAlive", { requestId: integer, leaseId }),
  LeaseReply: message("LeaseReply", {
    requestId: integer,
    revision: integer,
    leaseId,
    ttlMs: integer,
  }),
  LeaseTimeToLive: sometimesWith(
    message("LeaseTimeToLive", { requestId: integer, leaseId, keys: fc.boolean() }),
    fc.record({ keysAfter: bytes() }),
  ),
  LeaseTimeToLiveReply: sometimesWith(
    message("LeaseTimeToLiveReply", {
      requestId: integer,
      revision: integer,
      ttlMs: orNull(integer),
      grantedTtlMs: integer,
      keys: fc.array(bytes(), { maxLength: 4 }),
    }),
    fc.constant({ hasMoreKeys: true as const }),
  ),
  ...applicationMessages(sessionOperation),
  Leases: sometimesWith(
    message("Leases", { requestId: integer }),
    fc.constant({ acceptsJoined: true as const }),
  ),
  LeasesReply: sometimesWith(
    message("LeasesReply", {
      requestId: integer,
      revision: integer,
      leases: fc.array(leaseId, { maxLength: 4 }),
    }),
    fc.constant({ isJoined: true as const }),
  ),
  GetReply: message("GetReply", {
    requestId: integer,
    found: orNull(sometimesWith(found, record({ expiresAtMs: integer }))),
    revision: integer,
    appliedIndex: integer,
    ageMs: measure,
  }),
  PutReply: message("PutReply", {
    requestId: integer,
    index: integer,
    term: integer,
    revision: integer,
    created: fc.boolean(),
  }),
  DeleteReply: message("DeleteReply", {
    requestId: integer,
    index: integer,
    term: integer,
    revision: integer,
    deleted: fc.boolean(),
  }),
  StatusReply: message("StatusReply", { requestId: integer, status: nodeStatus }),
  MoveLeaderReply: message("MoveLeaderReply", {
    requestId: integer,
    leaderId: identifier,
    term: integer,
  }),
  SessionReply: sometimesWith(
    message("SessionReply", { requestId: integer, sessionId: integer, ttlMs: measure }),
    fc.constant({ coversCommands: true as const }),
  ),
  ChangeMembersReply: message("ChangeMembersReply", {
    requestId: integer,
    configurationIndex: integer,
    steps: fc.array(prose, { maxLength: 4 }),
  }),
  SetFaultsReply: message("SetFaultsReply", {
    requestId: integer,
    rules: fc.array(linkFault, { maxLength: 4 }),
    ttlMs: measure,
  }),
  ErrorReply: message("ErrorReply", {
    requestId: integer,
    code: fc.constantFrom(...REQUEST_ERROR_CODES),
    outcome: fc.constantFrom("notApplied", "unknown"),
    message: prose,
    leaderId: orNull(identifier),
    leaderAddress: orNull(address),
    compactRevision: orNull(integer),
    reason: fc.constantFrom(null, "storeQuota", "leaseDenied"),
  }),
  StreamState: message("StreamState", { requestId: integer, status: nodeStatus }),
  StreamDelta: message("StreamDelta", { requestId: integer, changed: partOfNodeStatus }),
  StreamEvents: message("StreamEvents", {
    requestId: integer,
    events: fc.array(nodeEvent, { maxLength: 4 }),
  }),
  StreamTick: message("StreamTick", { requestId: integer, monotonicMs: measure }),
  StreamGap: message("StreamGap", { requestId: integer, lost: integer }),
};

/** Any message. */
export const wireMessage: fc.Arbitrary<WireMessage> = fc.oneof(...Object.values(messagesByType));
