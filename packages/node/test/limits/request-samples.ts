import type { ClientRequest } from "@quorate/wire";
import { bytes } from "../server/raw-client.ts";
import { watchOf } from "./request-limits.ts";
import { type Request } from "./limits-node.ts";
import { unconditional, isAbsent, only, read } from "./operations.ts";

const KEY = bytes("k");
const SESSION = { sessionId: 1, serial: 1, ackedBelow: 1 };
const FRESH = { consistency: "stale", maxStalenessMs: 1, minRevision: 0 } as const;
const LINE = { peer: "p", direction: "to", dropRate: 0, delayMs: 1 } as const;
const LEASE = { leaseId: "ffffffffffffffff" };

/** One request of each type. A new type does not compile without one. */
export const SAMPLES: {
  readonly [T in ClientRequest["type"]]: Omit<Extract<Request, { type: T }>, "type">;
} = {
  Get: { key: KEY, ...FRESH },
  Put: { key: KEY, value: KEY, ifRevision: 1, session: SESSION },
  Delete: { key: KEY, ifRevision: 1, session: SESSION },
  Range: { ...read(only(KEY)), ...FRESH },
  Folders: {
    ...only(KEY),
    consistency: "linearizable",
    maxStalenessMs: 1,
    minRevision: 1,
    revision: 1,
    prefixBytes: 1,
    depth: 1,
    withSizes: true,
  },
  History: {
    ...only(KEY),
    fromRevision: 1,
    toRevision: 1,
    limit: 1,
    isOldestFirst: false,
    cursor: { revision: 1, sub: 1, key: KEY },
  },
  RevisionAt: { timeMs: 2 ** 42 },
  Txn: {
    session: null,
    transaction: { ...unconditional(read(only(KEY))), compare: [isAbsent(KEY)] },
  },
  Compact: { session: null, compactRevision: 1 },
  RaiseRevision: { session: null, revision: 1 },
  Watch: watchOf(KEY),
  LeaseGrant: { ...LEASE, session: null, ttlMs: 60_000 },
  LeaseKeepAlive: LEASE,
  LeaseTimeToLive: { ...LEASE, keys: true },
  Leases: {},
  LeaseRevoke: { ...LEASE, session: SESSION },
  Apply: { command: KEY },
  Query: { query: KEY, consistency: "stale", maxStalenessMs: 1, minIndex: 0, waitMs: 1 },
  OpenSession: {},
  KeepSession: { sessionId: 1 },
  CloseSession: { sessionId: 1 },
  Status: { leadWaitMs: 1 },
  Subscribe: { resume: { bootId: "b", sequence: 1 }, stateRateMaxHz: 1, eventBacklogMax: 1 },
  Cancel: {},
  EnableForwarding: {},
  MoveLeader: { target: "p" },
  FinishUpgrade: { dryRun: true },
  ChangeMembers: {
    change: { kind: "remove", id: "p" },
    expectedConfigurationIndex: 1,
    force: false,
    dryRun: true,
  },
  SetFaults: { rules: [LINE], ttlMs: 1 },
  ExpireTimer: {},
  AimFault: { fault: { kind: "link", ...LINE, jitterMs: 0 }, ttlMs: 1 },
  ReadLog: { lastIndex: 1, count: 1 },
  Reload: {},
  ReloadStep: { step: "switch" },
  ReadListing: { listingId: "a", subject: "state", selector: "a", pageNumber: 1 },
  ReadTrace: { bootId: "b", position: 1 },
  Measure: { durationMs: 0 },
  BusiestClients: {},
  OpenBackup: { isStale: false },
  ReadBackup: { handle: 1 },
  ReadEntries: { after: { index: 1, term: 1, revision: 0, epochNumber: 0, epochId: 0 } },
  CloseBackup: { handle: 1, isSaved: true },
  ChangeAccess: { changes: [{ kind: "deleteRole", role: "r" }] },
  ReadAccess: {},
  Upload: { ballot: 1, offset: 0, bytes: new Uint8Array(1) },
  Found: { step: "reserve", ballot: 1, founders: [{ id: "n1", incarnation: "i" }] },
  Recover: { step: "inspect", plan: null },
  ReadCopy: { offset: 0 },
  Join: { id: "n9", address: "127.0.0.1:1", mayReplace: false, staysLearner: false },
  Authenticate: { user: "u", password: "p" },
  ActAs: { principal: { kind: "admin" }, address: "h:1" },
};
