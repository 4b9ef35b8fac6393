/* The requests that read or change the replicated state. Workloads are made of these. */
import type { ReadConsistency } from "@quorate/wire";
import { drawAccessChanges } from "./access-changes.ts";
import type { FieldsOf, RequestType } from "./complete.ts";
import { weighted } from "./complete.ts";
import type { KnownSessions } from "./known-sessions.ts";
import type { RequestParts } from "./request-parts.ts";
import { NO_BYTES } from "./request-parts.ts";
import { drawTransaction } from "./transactions.ts";

export type StoreRequestType = Extract<
  RequestType,
  | ("Get" | "Range" | "Watch" | "Put" | "Delete" | "Txn" | "Compact" | "Apply")
  | ("History" | "RevisionAt")
  | ("LeaseGrant" | "LeaseRevoke" | "LeaseKeepAlive" | "LeaseTimeToLive" | "Leases")
  | ("OpenSession" | "KeepSession" | "CloseSession" | "ChangeAccess" | "ReadAccess")
>;

/** How often each request is sent. Each generator varies these weights. */
export const STORE_WEIGHTS: Readonly<Record<StoreRequestType, number>> = {
  Get: 3,
  Range: 6,
  Watch: 3,
  Put: 10,
  Delete: 4,
  Txn: 30,
  Compact: 4,
  Apply: 1,
  LeaseGrant: 6,
  LeaseRevoke: 2,
  LeaseKeepAlive: 3,
  LeaseTimeToLive: 2,
  Leases: 1,
  OpenSession: 3,
  KeepSession: 1,
  CloseSession: 1,
  ChangeAccess: 6,
  ReadAccess: 1,
  History: 4,
  RevisionAt: 1,
};

export const STORE_REQUESTS: {
  readonly [T in StoreRequestType]: (parts: RequestParts, sessions: KnownSessions) => FieldsOf<T>;
} = {
  Get: (parts) => ({ key: parts.key(), ...freshness(parts) }),
  Range: (parts) => ({
    ...parts.selection(),
    ...freshness(parts),
    wantsPacked: flag(parts),
    countsRest: flag(parts),
  }),
  Watch: (parts) => ({
    ...parts.range(),
    startRevision: parts.revisionOrZero(0.8),
    prevKv: parts.random.chance(0.5),
    noPut: parts.random.chance(0.12),
    noDelete: parts.random.chance(0.12),
    minRevision: parts.revisionOrZero(0.2),
    wantsProgress: flag(parts),
  }),
  Put: (parts, sessions) => ({
    ...conditionalKey(parts),
    value: parts.value(),
    session: sessions.operation(),
  }),
  Delete: (parts, sessions) => ({ ...conditionalKey(parts), session: sessions.operation() }),
  Txn: (parts, sessions) => ({
    transaction: drawTransaction(parts),
    session: sessions.operation(),
  }),
  Compact: (parts, sessions) => ({
    compactRevision: parts.revision(),
    session: sessions.operation(),
  }),
  Apply: (parts, sessions) => ({
    command: parts.value(),
    session: sessions.operation() ?? undefined,
  }),
  LeaseGrant: (parts, sessions) => ({
    leaseId: parts.lease(),
    ttlMs: parts.leaseTtlMs(),
    session: sessions.operation(),
  }),
  LeaseRevoke: (parts, sessions) => ({ leaseId: parts.lease(), session: sessions.operation() }),
  LeaseKeepAlive: (parts) => ({ leaseId: parts.lease() }),
  LeaseTimeToLive: (parts) => ({
    leaseId: parts.lease(),
    keys: parts.random.chance(0.7),
    keysAfter: parts.random.pick([undefined, NO_BYTES, parts.key()]),
  }),
  Leases: (parts) => ({ acceptsJoined: flag(parts) }),
  OpenSession: () => ({}),
  KeepSession: (_parts, sessions) => ({ sessionId: sessions.id() }),
  CloseSession: (_parts, sessions) => ({ sessionId: sessions.id() }),
  ChangeAccess: (parts) => ({ changes: drawAccessChanges(parts) }),
  ReadAccess: () => ({}),
  History: (parts) => ({
    ...parts.range(),
    fromRevision: parts.revisionOrZero(0.3),
    toRevision: parts.revisionOrZero(0.3),
    limit: parts.random.pick([0, 0, 1, 3]),
    isOldestFirst: parts.random.chance(0.5),
    cursor: parts.random.chance(0.8)
      ? null
      : {
          revision: parts.revision(),
          sub: parts.random.pick([0, 1, 1000]),
          key: parts.random.chance(0.5) ? parts.key() : null,
        },
  }),
  RevisionAt: ({ random }) => ({
    timeMs: random.pick([0, random.between(1, 60_000), 2 ** 53 - 1]),
  }),
};

function flag({ random }: RequestParts): true | undefined {
  return random.chance(0.5) ? true : undefined;
}

function freshness(parts: RequestParts): Omit<FieldsOf<"Get">, "key"> {
  return {
    consistency: weighted<ReadConsistency>(parts.random, { linearizable: 2, stale: 1 }),
    maxStalenessMs: parts.random.pick([null, null, 0, 1000]),
    minRevision: parts.revisionOrZero(0.1),
  };
}

function conditionalKey(parts: RequestParts): Omit<FieldsOf<"Delete">, "session"> {
  const key = parts.key();
  if (parts.random.chance(0.7)) return { key, ifRevision: null };
  const current = parts.store.recordOf(key)?.modRevision ?? 0;
  return { key, ifRevision: parts.random.chance(0.7) ? current : parts.revisionOrZero(0.5) };
}
