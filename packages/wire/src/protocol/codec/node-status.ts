/*
 * A node's status is a map keyed by the field names of NodeStatus, in any order. Members, peers and
 * term runs are maps too. Fields that were added later may be absent, and have defaults.
 */
import type {
  MemberRole,
  MemberStatus,
  NodeStatus,
  PeerStatus,
  PlaintextClient,
  Role,
  SecurityStatus,
  StorageState,
  TermRun,
} from "../node-status.ts";
import { olderRefusalCode } from "../older-texts.ts";
import { asAimedFault } from "../requests/lab/aim-fault.ts";
import type { LinkFault } from "../requests/lab/set-faults.ts";
import { asLinkFaults } from "../requests/lab/set-faults.ts";
import type { Check } from "./checks.ts";
import {
  asAddress,
  asArray,
  asBoolean,
  asFraction,
  asIdentifier,
  asIdentifierOrNull,
  asInteger,
  asIntegerOrNull,
  asMeasure,
  asName,
  asText,
  asUrl,
  asWord,
  orNull,
  TEXT_MAX_UNITS,
} from "./checks.ts";
import { asReplaces } from "./configuration.ts";
import type { Shape } from "./shape.ts";
import { asMap, asPartOfShape, asShape, arrayOf } from "./shape.ts";
import { asWaitingStatus } from "./waiting-status.ts";

/** Longest path of a data directory, in UTF-16 code units (Linux: PATH_MAX). */
const PATH_MAX_UNITS = 4096;

const STATE_HASH_MAX_UNITS = 64;

const ROLES: readonly Role[] = ["follower", "preCandidate", "candidate", "leader"];
const REPLICATION_STATES = ["probe", "replicate", "snapshot"] as const;

const MEMBER_ROLES: readonly MemberRole[] = ["voter", "learner", "staging", "leaving"];
const STORAGE_STATES: readonly StorageState[] = ["ok", "stalled", "full"];

const MEMBER: Shape<Omit<MemberStatus, "role" | "incoming" | "etcdUrl" | "provisional">> = {
  id: asIdentifier,
  address: asAddress,
  voter: asBoolean,
};

const PEER: Shape<Omit<PeerStatus, "refusalCode">> = {
  id: asIdentifier,
  connected: asBoolean,
  matchIndex: asIntegerOrNull,
  nextIndex: asIntegerOrNull,
  replication: orNull((value, field) => asWord(value, field, REPLICATION_STATES)),
  inFlightEntries: asIntegerOrNull,
  lastContactMs: orNull(asMeasure),
  roundTripMs: orNull(asMeasure),
  snapshotOffset: orAbsent(asIntegerOrNull, null),
  snapshotBytes: orAbsent(asIntegerOrNull, null),
  catchUpRounds: orAbsent(asIntegerOrNull, null),
  refusal: orAbsent(
    orNull((value, field) => asText(value, field, TEXT_MAX_UNITS)),
    null,
  ),
  lagging: orAbsent(asBoolean, false),
  receivedPerSecond: orAbsent(asIntegerOrNull, null),
};

const TERM_RUN: Shape<TermRun> = { term: asInteger, count: asInteger };

const SECURITY_MODES = ["plaintext", "optional", "required"] as const;

const SECURITY: Shape<SecurityStatus> = {
  mode: (value, field) => asWord(value, field, SECURITY_MODES),
  isAuthEnabled: asBoolean,
  listensBeyondLoopback: asBoolean,
  signer: orNull(asName),
  trusted: (value, field) => asArray(value, field, asName),
  certificateExpiresAtMs: asIntegerOrNull,
  plaintextPeers: (value, field) => asArray(value, field, asIdentifier),
  plaintextClients: arrayOf<PlaintextClient>({ name: asName, address: asAddress }),
  plaintextClientCount: asInteger,
};

const NODE_STATUS: Shape<NodeStatus> = {
  clusterId: asIdentifier,
  nodeId: asIdentifier,
  incarnation: asIdentifier,
  bootId: asIdentifier,
  softwareVersion: asName,
  format: orAbsent(asIntegerOrNull, null),
  newestFormat: orAbsent(asIntegerOrNull, null),
  isUpgradeHeld: orAbsent(asBoolean, false),
  pid: asInteger,
  uptimeMs: asMeasure,
  address: asAddress,
  dataDirectory: (value, field) => asText(value, field, PATH_MAX_UNITS),
  role: (value, field) => asWord(value, field, ROLES),
  currentTerm: asInteger,
  votedFor: asIdentifierOrNull,
  leaderId: asIdentifierOrNull,
  votesGranted: asIntegerOrNull,
  commitIndex: asInteger,
  lastApplied: asInteger,
  firstLogIndex: asInteger,
  lastLogIndex: asInteger,
  lastLogTerm: asInteger,
  durableIndex: asInteger,
  logTail: arrayOf(TERM_RUN),
  revision: asInteger,
  keyCount: asInteger,
  members: (value, field) => asArray(value, field, asMember),
  peers: (value, field) => asArray(value, field, (peer) => asPeer(peer, field)),
  electionTimerLeft: orNull(asFraction),
  electionTimeoutMs: asMeasure,
  heartbeatIntervalMs: asMeasure,
  clientConnections: asInteger,
  subscribers: asInteger,
  writesApplied: asInteger,
  readsServed: asInteger,
  requestsFailed: asInteger,
  residentBytes: asInteger,
  storageBytes: asInteger,
  persistP50Ms: orNull(asMeasure),
  persistP99Ms: orNull(asMeasure),
  commitP50Ms: orNull(asMeasure),
  commitP99Ms: orNull(asMeasure),
  configurationIndex: orAbsent(asInteger, 0),
  snapshotIndex: orAbsent(asInteger, 0),
  snapshotBytes: orAbsent(asInteger, 0),
  storageState: orAbsent((value, field) => asWord(value, field, STORAGE_STATES), "ok"),
  storageShortage: orAbsent(
    orNull((value, field) => asText(value, field, TEXT_MAX_UNITS)),
    null,
  ),
  retired: orAbsent(asBoolean, false),
  origin: orAbsent(asIdentifierOrNull, null),
  replaces: (value, field) => asReplaces(value, field).replaces ?? [],
  waiting: orAbsent(orNull(asWaitingStatus), null),
  sessions: orAbsent(asInteger, 0),
  stateHash: orAbsent((value, field) => asText(value, field, STATE_HASH_MAX_UNITS), ""),
  differsFrom: orAbsent(asIdentifierOrNull, null),
  storeBytes: orAbsent(asInteger, 0),
  storeMaxBytes: orAbsent(asInteger, 0),
  compactRevision: orAbsent(asInteger, 0),
  oldestRevisionAtMs: orAbsent(asIntegerOrNull, null),
  historyBytes: orAbsent(asIntegerOrNull, null),
  historyShortenedBy: orAbsent(asIdentifierOrNull, null),
  leases: orAbsent(asInteger, 0),
  watches: orAbsent(asInteger, 0),
  lastBackupAtMs: orAbsent(asIntegerOrNull, null),
  faultsAllowed: orAbsent(asBoolean, false),
  faults: orAbsent<readonly LinkFault[]>(asLinkFaults, []),
  aimedFaults: orAbsent((value, field) => asArray(value, field, asAimedFault), []),
  applicationHash: orAbsent(
    orNull((value, field) => asText(value, field, STATE_HASH_MAX_UNITS)),
    null,
  ),
  security: orAbsent(
    orNull((value, field) => asShape(value, field, SECURITY)),
    null,
  ),
  snapshotFailure: orAbsent(
    orNull((value, field) => asText(value, field, TEXT_MAX_UNITS)),
    null,
  ),
  exclusion: orAbsent(
    orNull((value, field) => asText(value, field, TEXT_MAX_UNITS)),
    null,
  ),
  storageLoss: orAbsent(
    orNull((value, field) => asText(value, field, TEXT_MAX_UNITS)),
    null,
  ),
};

export function asNodeStatus(value: unknown, field: string): NodeStatus {
  return asShape(value, field, NODE_STATUS);
}

/** A status with any subset of the fields. */
export function asPartOfNodeStatus(value: unknown, field: string): Partial<NodeStatus> {
  return asPartOfShape(value, field, NODE_STATUS);
}

function asPeer(value: unknown, field: string): PeerStatus {
  const peer = asShape(value, field, PEER);
  const code = asMap(value, field)["refusalCode"] ?? olderRefusalCode(peer.refusal);
  if (code === undefined) return peer;
  return { ...peer, refusalCode: asIdentifier(code, `${field}.refusalCode`) };
}

function asMember(value: unknown, field: string): MemberStatus {
  const member = asShape(value, field, MEMBER);
  const map = asMap(value, field);
  const role = map["role"] ?? (member.voter ? "voter" : "learner");
  const incoming = asBoolean(map["incoming"] ?? false, `${field}.incoming`);
  const etcdUrl = orNull(asUrl)(map["etcdUrl"] ?? null, `${field}.etcdUrl`);
  return {
    ...member,
    role: asWord(role, `${field}.role`, MEMBER_ROLES),
    ...(incoming ? { incoming } : {}),
    ...(etcdUrl === null ? {} : { etcdUrl }),
    ...(asBoolean(map["provisional"] ?? false, `${field}.provisional`)
      ? { provisional: true }
      : {}),
  };
}

/** Extends `check` with a default for a field that the sender's version does not have. */
function orAbsent<T>(check: Check<T>, absent: T): Check<T> {
  return (value, field) => (value === undefined ? absent : check(value, field));
}
