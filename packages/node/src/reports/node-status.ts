import type {
  AimedFault,
  Configuration,
  HelloRefused,
  LinkFault,
  MemberRole,
  MemberStatus,
  NodeId,
  NodeStatus,
  PeerStatus,
  SecurityStatus,
  StorageState,
  TermRun,
} from "@quorate/wire";
import { isProvisional } from "@quorate/wire";
import { formatOf, NEWEST_LEVEL } from "../kv/primitives/features.ts";
import type { LiveView, PeerView, RaftView } from "../raft/index.ts";
import { describeRefusal } from "../transport/copy-refusal.ts";
import type { PeerContact } from "../transport/tcp-transport.ts";
import type { ByteProgress, SnapshotStatus } from "../driver/driver-outcomes.ts";
import { roundMs } from "./latency-window.ts";

/** Maximum length of a string in a protocol message, in UTF-16 code units. */
const REFUSAL_MAX_UNITS = 512;

/** The parts of a status that do not change while a process runs. */
export type NodeIdentity = Pick<
  NodeStatus,
  | "clusterId"
  | "nodeId"
  | "incarnation"
  | "bootId"
  | "softwareVersion"
  | "pid"
  | "address"
  | "dataDirectory"
  | "electionTimeoutMs"
  | "heartbeatIntervalMs"
>;

/** Counters and gauges from outside the core. */
export type NodeGauges = Pick<
  NodeStatus,
  | "uptimeMs"
  | "revision"
  | "keyCount"
  | "clientConnections"
  | "subscribers"
  | "writesApplied"
  | "readsServed"
  | "requestsFailed"
  | "residentBytes"
  | "storageBytes"
  | "persistP50Ms"
  | "persistP99Ms"
  | "commitP50Ms"
  | "commitP99Ms"
>;

export interface StatusSources {
  readonly identity: NodeIdentity;
  readonly view: RaftView;
  readonly gauges: NodeGauges;
  readonly lastApplied: number;
  readonly logTail: readonly TermRun[];
  readonly snapshots: SnapshotStatus;
  readonly storageState: StorageState;
  readonly storageLoss: string | null;
  readonly storageShortage: string | null;
  readonly retired: boolean;
  readonly exclusion?: HelloRefused | null;
  readonly storeLevel: number;
  readonly isUpgradeHeld: boolean;
  /** Number of open client sessions. */
  readonly sessions: number;
  /** Hash of the store at `lastApplied`. */
  readonly stateHash: string;
  readonly applicationHash: string | null;
  readonly differsFrom: NodeId | null;
  readonly storeBytes: number;
  readonly storeMaxBytes: number;
  readonly compactRevision: number;
  readonly oldestRevisionAtMs: number | null;
  readonly historyBytes: number;
  readonly historyShortenedBy: string | null;
  readonly leases: number;
  readonly watches: number;
  readonly lastBackupAtMs: number | null;
  readonly faultsAllowed: boolean;
  readonly faults: readonly LinkFault[];
  readonly aimedFaults: readonly AimedFault[];
  readonly security: SecurityStatus;
  readonly addressOf: (id: NodeId) => string | null;
  readonly etcdUrlOf?: (id: NodeId) => string | undefined;
  readonly contactOf: (id: NodeId) => PeerContact;
  readonly isLagging: (id: NodeId) => boolean;
  readonly receivedPerSecond: (id: NodeId) => number;
}

/** Builds the status that a node reports about itself. */
export function assembleStatus(sources: StatusSources): NodeStatus {
  const { identity, view, gauges, exclusion = null } = sources;
  return {
    ...identity,
    ...gauges,
    format: formatOf(sources.storeLevel),
    newestFormat: formatOf(NEWEST_LEVEL),
    isUpgradeHeld: sources.isUpgradeHeld,
    role: view.role,
    currentTerm: view.currentTerm,
    votedFor: view.votedFor,
    leaderId: view.leaderId,
    votesGranted: view.votesGranted,
    commitIndex: view.commitIndex,
    lastApplied: sources.lastApplied,
    firstLogIndex: view.firstLogIndex,
    lastLogIndex: view.lastLogIndex,
    lastLogTerm: view.lastLogTerm,
    durableIndex: view.durableIndex,
    logTail: sources.logTail,
    members: memberStatuses(sources),
    peers: peerStatuses(sources),
    electionTimerLeft: electionTimerLeft(view),
    configurationIndex: view.configurationIndex,
    snapshotIndex: sources.snapshots.index,
    snapshotBytes: sources.snapshots.bytes,
    snapshotFailure: sources.snapshots.failure ?? null,
    storageState: sources.storageState,
    storageLoss: sources.storageLoss,
    storageShortage: sources.storageShortage,
    retired: sources.retired,
    exclusion: exclusion === null ? null : describeRefusal(exclusion).slice(0, REFUSAL_MAX_UNITS),
    origin: view.origin?.id ?? null,
    replaces: view.origin?.replaces ?? [],
    sessions: sources.sessions,
    stateHash: sources.stateHash,
    applicationHash: sources.applicationHash,
    differsFrom: sources.differsFrom,
    storeBytes: sources.storeBytes,
    storeMaxBytes: sources.storeMaxBytes,
    compactRevision: sources.compactRevision,
    oldestRevisionAtMs: sources.oldestRevisionAtMs,
    historyBytes: sources.historyBytes,
    historyShortenedBy: sources.historyShortenedBy,
    leases: sources.leases,
    watches: sources.watches,
    lastBackupAtMs: sources.lastBackupAtMs,
    faultsAllowed: sources.faultsAllowed,
    faults: sources.faults,
    aimedFaults: sources.aimedFaults,
    security: sources.security,
  };
}

/** Whether a committed configuration has removed `nodeId`. Removal is permanent. */
export function isRetired(view: LiveView, nodeId: NodeId): boolean {
  const { configuration, configurationIndex, commitIndex } = view;
  return configurationIndex <= commitIndex && configuration.retired.includes(nodeId);
}

function memberStatuses({ view, addressOf, etcdUrlOf }: StatusSources): MemberStatus[] {
  const { voters, votersOutgoing, learners } = view.configuration;
  const voting = new Set([...voters, ...votersOutgoing]);
  const isIncoming = (id: NodeId): boolean =>
    votersOutgoing.length > 0 && voters.includes(id) && !votersOutgoing.includes(id);
  const etcdOf = (id: NodeId): Pick<MemberStatus, "etcdUrl"> => {
    const etcdUrl = etcdUrlOf?.(id);
    return etcdUrl === undefined ? {} : { etcdUrl };
  };
  return [...new Set([...voting, ...learners])].toSorted().map((id) => ({
    id,
    address: addressOf(id) ?? "",
    voter: voting.has(id),
    role: memberRole(view.configuration, id),
    ...(isIncoming(id) ? { incoming: true as const } : {}),
    ...etcdOf(id),
    ...(voters.includes(id) && isProvisional(id, view.configuration)
      ? { provisional: true as const }
      : {}),
  }));
}

function memberRole({ voters, learners, staging }: Configuration, id: NodeId): MemberRole {
  if (voters.includes(id)) return "voter";
  if (staging.includes(id)) return "staging";
  return learners.includes(id) ? "learner" : "leaving";
}

function peerStatuses(sources: StatusSources): PeerStatus[] {
  const { view, identity, contactOf, snapshots } = sources;
  const byId = new Map(view.peers.map((peer) => [peer.id, peer]));
  return memberStatuses(sources)
    .filter(({ id }) => id !== identity.nodeId)
    .map(({ id }) => ({
      id,
      ...replicationStatus(byId.get(id), snapshots.sending.get(id)),
      ...contactStatus(contactOf(id)),
      lagging: sources.isLagging(id),
      receivedPerSecond: sources.receivedPerSecond(id),
    }));
}

type ContactStatus = Pick<
  PeerStatus,
  "connected" | "lastContactMs" | "roundTripMs" | "refusal" | "refusalCode"
>;

function contactStatus(contact: PeerContact): ContactStatus {
  const { connected, lastContactMs, roundTripMs, refusal, refusalCode } = contact;
  return {
    connected,
    lastContactMs: lastContactMs === null ? null : Math.round(lastContactMs),
    roundTripMs: roundTripMs === null ? null : roundMs(roundTripMs),
    refusal: refusal === null ? null : refusal.slice(0, REFUSAL_MAX_UNITS),
    ...(refusalCode === undefined ? {} : { refusalCode }),
  };
}

function replicationStatus(
  peer: PeerView | undefined,
  sent: ByteProgress | undefined,
): Omit<PeerStatus, "id" | keyof ContactStatus> {
  if (peer === undefined) return UNKNOWN_REPLICATION;
  const { matchIndex, nextIndex, state, catchUpRounds } = peer;
  const inFlightEntries = state === "replicate" ? nextIndex - 1 - matchIndex : 0;
  const replication = { matchIndex, nextIndex, replication: state, inFlightEntries };
  const snapshotOffset = sent?.bytes ?? null;
  const snapshotBytes = sent?.totalBytes ?? null;
  return { ...replication, snapshotOffset, snapshotBytes, catchUpRounds };
}

/** Only the leader knows a peer's replication progress. */
const UNKNOWN_REPLICATION = {
  matchIndex: null,
  nextIndex: null,
  replication: null,
  inFlightEntries: null,
  snapshotOffset: null,
  snapshotBytes: null,
  catchUpRounds: null,
} as const;

function electionTimerLeft(view: RaftView): number | null {
  if (view.role === "leader") return null;
  const left = view.electionTicksLeft / view.electionTimeoutTicks;
  return Math.round(Math.min(1, Math.max(0, left)) * 100) / 100;
}
