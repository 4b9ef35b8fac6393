/*
 * The properties ("traits") of each request type that decide how the server authorizes, throttles
 * and audits the request. Many traits estimate memory use, because the server counts pending
 * requests and their replies against a limit, the memory budget. The handlers are in
 * request-router.ts.
 */
import type { ClientRequest } from "@quorate/wire";
import type { Action } from "../kv/access/required-permissions.ts";
import type { KvStateMachine } from "../kv/kv-state-machine.ts";
import { copyRange, isOneKey } from "../kv/mvcc/key-range.ts";
import { countSteps } from "../kv/transaction/transaction-check.ts";
import { writesIn } from "../kv/transaction/transaction-size.ts";
import type { WorkEstimate } from "../kv/work-estimate.ts";
import { accessChangeListText, membersChangeText } from "./access/audit-text.ts";

/**
 * The memory used by a decoded request, its callbacks and its queue entry. The `*_OVERHEAD_BYTES`
 * values in this file come from measurements.
 */
const REQUEST_OVERHEAD_BYTES = 1024;
/** The memory of a pending read, including the timer that it needs while it waits for a revision. */
const READ_OVERHEAD_BYTES = 1792;
/** The memory of one decoded compare or operation of a transaction. */
const TXN_STEP_OVERHEAD_BYTES = 512;
/** The size of a lease on disk. */
const LEASE_DISK_BYTES = 32;
/** The memory of one lease id in a reply, where it is a string in an array. */
const LEASE_ID_BYTES = 64;
/**
 * For some replies, estimating the size would take as long as building the reply, so this size is
 * assumed instead. The real size is charged to the memory budget later.
 */
const ASSUMED_REPLY_BYTES = 256 * 1024;

type Condition<Request> = boolean | ((request: Request) => boolean);
type Store = Pick<
  KvStateMachine,
  "replySize" | "leaseCount" | "applicationCost" | "stateMachineLog"
>;

/** The properties of one request type. `Copy` is the return type of `withCopiedKeys`. */
interface Traits<Request, Copy = Request> {
  /**
   * Describes the keys or leases that the request accesses, so that the store can check the
   * caller's permissions. Used only for request types that are authorized per key (permission
   * `keys`). If such a type has null here, only root may send the request.
   */
  readonly actionToAuthorize: ((request: Request) => Action) | null;
  /** Whether the request contains a password, and so must never be sent without TLS. */
  readonly carriesPassword: Condition<Request>;
  /**
   * When the request is recorded in the audit log.
   * - `ifAdministrative`: only if it is an administrative request.
   * - `folded`: always, but repeated requests are merged into one audit event, because programs
   * send this request routinely.
   */
  readonly audit: "ifAdministrative" | "folded";
  /** The text that the request's audit event shows in addition to the request type. */
  readonly auditDetail: (request: Request) => string | null;

  /**
   * Whether the request keeps a lease alive or frees resources. Such a request must still be served
   * when memory is short, so it may use a part of the memory budget that is set aside for
   * emergencies.
   */
  readonly isEssential: Condition<Request>;
  /**
   * The memory that the request holds until it is answered. `bodyBytes` is the size of the network
   * frame in which the request arrived. The result includes `bodyBytes` if the request's fields
   * point into the frame, and so keep the frame in memory.
   */
  readonly pendingBytes: (request: Request, bodyBytes: number) => number;
  /**
   * Returns the request with copies of its keys. A decoded key is a view into the socket's receive
   * buffer, so a waiting read would otherwise keep that whole buffer in memory.
   */
  readonly withCopiedKeys: ((request: Request) => Copy) | null;
  /** Estimates the memory of the records in the reply, from the store's current contents. */
  readonly replyBytes: (request: Request, store: Store) => number;
  /**
   * In which cases memory for the reply is reserved in advance. A reservation is needed if the
   * reply may be large, and may have to be built before the client is ready to read it.
   */
  readonly reservesReplyMemory: "never" | "ifForwarded" | "always";

  /**
   * Whether the request changes nothing. If the reply to a read-only request cannot be sent, the
   * error can safely tell the client that nothing was applied.
   */
  readonly isReadOnly: boolean;
  /** Whether serving the request may visit many keys, even if the reply is small. */
  readonly isScan: Condition<Request>;
  /**
   * Whether the reply is slow to build. The server limits the work of building replies in each
   * event loop iteration, and a single slow reply reaches that limit.
   */
  readonly isReplySlowToBuild: boolean;
  /**
   * Whether this is a key or lease request that only the leader serves. The revision in the reply
   * is then that of the leader's store.
   */
  readonly isServedFromLeaderStore: boolean;

  /** Estimates how many bytes the request may add to the state on disk. */
  readonly addedBytes: (request: Request) => number;
  /** Whether the request may grow the store, and so is refused once the store has reached its quota. */
  readonly growsStore: Condition<Request>;
  /** Estimates the CPU cost of applying the request. Null if applying it is always cheap. */
  readonly estimateApplyWork:
    | ((request: Request, estimate: WorkEstimate, store: Store) => number)
    | null;
}

/**
 * Traits that any request type can use as its defaults. The functions accept any request, and
 * `Copy` is `never` so that this type is assignable to every `Traits<Request>`.
 */
type SharedTraits = Traits<unknown, never>;

/** The default traits: a small request that may change state, and has a small reply. */
const DEFAULT_TRAITS: SharedTraits = {
  actionToAuthorize: null,
  carriesPassword: false,
  audit: "ifAdministrative",
  auditDetail: () => null,
  isEssential: false,
  pendingBytes: () => REQUEST_OVERHEAD_BYTES,
  withCopiedKeys: null,
  replyBytes: () => 0,
  reservesReplyMemory: "never",
  isReadOnly: false,
  isScan: false,
  isReplySlowToBuild: false,
  isServedFromLeaderStore: false,
  addedBytes: () => 0,
  growsStore: false,
  estimateApplyWork: null,
};
const READ: SharedTraits = { ...DEFAULT_TRAITS, isReadOnly: true };
const LARGE_READ: SharedTraits = { ...READ, replyBytes: () => ASSUMED_REPLY_BYTES };
const LEASE_READ: SharedTraits = {
  ...READ,
  isServedFromLeaderStore: true,
  reservesReplyMemory: "ifForwarded",
};
const WRITE: SharedTraits = { ...DEFAULT_TRAITS, isServedFromLeaderStore: true };

const pendingBytesWithFrame = (_request: unknown, bodyBytes: number): number =>
  REQUEST_OVERHEAD_BYTES + bodyBytes;

const TRAITS: { readonly [Request in ClientRequest as Request["type"]]: Traits<Request> } = {
  Get: {
    ...READ,
    actionToAuthorize: ({ key }) => ({ kind: "get", key }),
    pendingBytes: ({ key }) => READ_OVERHEAD_BYTES + key.length,
    withCopiedKeys: (request) => ({ ...request, key: new Uint8Array(request.key) }),
    replyBytes: ({ key }, store) => store.replySize().ofKey(key),
  },
  Range: {
    ...READ,
    actionToAuthorize: ({ key, rangeEnd }) => ({ kind: "range", key, rangeEnd }),
    pendingBytes: ({ key, rangeEnd }) => READ_OVERHEAD_BYTES + key.length + rangeEnd.length,
    withCopiedKeys: (request) => ({ ...request, ...copyRange(request) }),
    replyBytes: (request, store) => store.replySize().ofRange(request),
    isScan: (request) => !isOneKey(request) || request.revision > 0,
  },
  Folders: {
    ...LARGE_READ,
    actionToAuthorize: ({ key, rangeEnd }) => ({ kind: "range", key, rangeEnd }),
    pendingBytes: ({ key, rangeEnd }) => READ_OVERHEAD_BYTES + key.length + rangeEnd.length,
    withCopiedKeys: (request) => ({ ...request, ...copyRange(request) }),
    isScan: true,
  },
  History: {
    ...LARGE_READ,
    actionToAuthorize: ({ key, rangeEnd }) => ({ kind: "range", key, rangeEnd }),
    pendingBytes: ({ key, rangeEnd, cursor }) =>
      READ_OVERHEAD_BYTES + key.length + rangeEnd.length + (cursor?.key?.length ?? 0),
    withCopiedKeys: (request) => {
      const { cursor } = request;
      const copy = { ...request, ...copyRange(request) };
      if (cursor === null || cursor.key === null) return copy;
      return { ...copy, cursor: { ...cursor, key: new Uint8Array(cursor.key) } };
    },
    isScan: true,
  },
  RevisionAt: READ,
  Watch: { ...READ, actionToAuthorize: ({ key, rangeEnd }) => ({ kind: "watch", key, rangeEnd }) },

  Put: {
    ...WRITE,
    actionToAuthorize: ({ key, value, ifRevision }) => ({ kind: "put", key, value, ifRevision }),
    pendingBytes: pendingBytesWithFrame,
    addedBytes: ({ key, value }) => key.length + value.length,
    growsStore: true,
  },
  Delete: {
    ...WRITE,
    actionToAuthorize: ({ key, ifRevision }) => ({ kind: "delete", key, ifRevision }),
    isEssential: true,
    pendingBytes: pendingBytesWithFrame,
  },
  Txn: {
    ...WRITE,
    actionToAuthorize: ({ transaction }) => ({ kind: "txn", transaction }),
    isEssential: ({ transaction }) => {
      const { puts, deletes } = writesIn(transaction);
      return puts === 0 && deletes > 0;
    },
    pendingBytes: ({ transaction }, bodyBytes) =>
      REQUEST_OVERHEAD_BYTES + bodyBytes + TXN_STEP_OVERHEAD_BYTES * countSteps(transaction),
    replyBytes: ({ transaction }, store) => store.replySize().ofTransaction(transaction),
    reservesReplyMemory: "always",
    addedBytes: ({ transaction }) => writesIn(transaction).putBytes,
    growsStore: ({ transaction }) => writesIn(transaction).puts > 0,
    estimateApplyWork: ({ transaction, session }, estimate) =>
      estimate.ofTransaction(transaction, session),
  },
  Compact: {
    ...WRITE,
    auditDetail: ({ compactRevision }) => `before revision ${compactRevision}`,
    isEssential: true,
  },
  RaiseRevision: { ...WRITE, auditDetail: ({ revision }) => `to ${revision}` },
  Apply: {
    ...DEFAULT_TRAITS,
    pendingBytes: pendingBytesWithFrame,
    replyBytes: (_request, store) => store.applicationCost.replyBytes,
    // A command that waits for its handler must not hold its user's share of the work in flight.
    // `EntryChain` limits its effects instead.
    estimateApplyWork: (_request, _estimate, store) =>
      store.stateMachineLog === "effects" ? 0 : store.applicationCost.meanCommandWork,
    reservesReplyMemory: "always",
    addedBytes: ({ command }) => command.length,
  },
  Query: {
    ...LARGE_READ,
    pendingBytes: ({ query, waitMs }) => (waitMs > 0 ? 2 : 1) * READ_OVERHEAD_BYTES + query.length,
    withCopiedKeys: (request) => ({ ...request, query: new Uint8Array(request.query) }),
    isScan: true,
  },

  LeaseGrant: { ...WRITE, addedBytes: () => LEASE_DISK_BYTES, growsStore: true },
  LeaseRevoke: {
    ...WRITE,
    actionToAuthorize: ({ leaseId }) => ({ kind: "leaseRevoke", leaseId }),
    isEssential: true,
    estimateApplyWork: ({ leaseId }, estimate) => estimate.ofRevocation(leaseId),
  },
  LeaseKeepAlive: {
    ...WRITE,
    actionToAuthorize: ({ leaseId }) => ({ kind: "leaseKeepAlive", leaseIds: [leaseId] }),
    isEssential: true,
  },
  LeaseTimeToLive: {
    ...LEASE_READ,
    actionToAuthorize: ({ leaseId, keys }) => ({ kind: "leaseTimeToLive", leaseId, keys }),
    pendingBytes: ({ keysAfter }) => REQUEST_OVERHEAD_BYTES + (keysAfter?.length ?? 0),
    withCopiedKeys: (request) =>
      request.keysAfter === undefined
        ? request
        : { ...request, keysAfter: new Uint8Array(request.keysAfter) },
    replyBytes: ({ keys }) => (keys ? ASSUMED_REPLY_BYTES : 0),
    isScan: ({ keys }) => keys,
  },
  Leases: {
    ...LEASE_READ,
    actionToAuthorize: () => ({ kind: "leases" }),
    replyBytes: (_request, store) => store.leaseCount * LEASE_ID_BYTES,
    isScan: true,
  },

  // These four requests are essential because a client needs them before it can free space by
  // deleting keys: the client must have a session, and must find the leader with `Status`.
  OpenSession: { ...DEFAULT_TRAITS, isEssential: true },
  KeepSession: { ...DEFAULT_TRAITS, isEssential: true },
  CloseSession: { ...DEFAULT_TRAITS, isEssential: true },
  Status: { ...READ, isEssential: true },
  Subscribe: READ,
  Cancel: DEFAULT_TRAITS,
  EnableForwarding: DEFAULT_TRAITS,

  Authenticate: { ...DEFAULT_TRAITS, carriesPassword: true },
  ActAs: DEFAULT_TRAITS,
  ReadAccess: LARGE_READ,
  ChangeAccess: {
    ...DEFAULT_TRAITS,
    carriesPassword: ({ changes }) =>
      changes.some((change) => "password" in change && change.password !== null),
    auditDetail: ({ changes }) => accessChangeListText(changes),
    pendingBytes: pendingBytesWithFrame,
  },

  ChangeMembers: {
    ...DEFAULT_TRAITS,
    auditDetail: membersChangeText,
    pendingBytes: pendingBytesWithFrame,
  },
  MoveLeader: { ...DEFAULT_TRAITS, auditDetail: ({ target }) => `to ${target ?? "any voter"}` },
  FinishUpgrade: { ...DEFAULT_TRAITS, auditDetail: ({ dryRun }) => (dryRun ? "dry run" : null) },
  Reload: DEFAULT_TRAITS,
  ReloadStep: { ...DEFAULT_TRAITS, auditDetail: ({ step }) => step },
  Found: { ...DEFAULT_TRAITS, audit: "folded" },
  Upload: { ...DEFAULT_TRAITS, audit: "folded" },
  Join: { ...DEFAULT_TRAITS, audit: "folded" },
  Recover: { ...DEFAULT_TRAITS, audit: "folded" },
  ReadCopy: { ...LARGE_READ, audit: "folded" },

  OpenBackup: { ...READ, audit: "folded" },
  ReadBackup: LARGE_READ,
  CloseBackup: { ...DEFAULT_TRAITS, isEssential: true },
  ReadEntries: LARGE_READ,

  SetFaults: DEFAULT_TRAITS,
  ExpireTimer: DEFAULT_TRAITS,
  AimFault: { ...DEFAULT_TRAITS, auditDetail: ({ fault }) => fault?.kind ?? "remove all" },
  ReadLog: { ...LARGE_READ, audit: "folded", isReplySlowToBuild: true },
  ReadListing: { ...LARGE_READ, audit: "folded", pendingBytes: pendingBytesWithFrame },
  ReadTrace: { ...LARGE_READ, audit: "folded", isReplySlowToBuild: true },
  Measure: READ,
  BusiestClients: { ...READ, audit: "folded", isReplySlowToBuild: true },
};

/*
 * Puts and gets are the hot path. The functions below access `TRAITS.Put` and `TRAITS.Get`
 * directly, so that V8 can inline what would otherwise be a lookup and an indirect call.
 */

/**
 * The traits of a request type. Call their functions only with requests of that type: TypeScript
 * cannot check this.
 */
export function traitsOf(type: ClientRequest["type"]): Traits<ClientRequest> {
  const traits = type === "Put" ? TRAITS.Put : type === "Get" ? TRAITS.Get : TRAITS[type];
  return traits as Traits<ClientRequest>;
}

export function actionOf(request: ClientRequest): Action | undefined {
  if (request.type === "Put") return TRAITS.Put.actionToAuthorize?.(request);
  if (request.type === "Get") return TRAITS.Get.actionToAuthorize?.(request);
  return traitsOf(request.type).actionToAuthorize?.(request);
}

export function pendingBytes(request: ClientRequest, bodyBytes = 0): number {
  if (request.type === "Put") return TRAITS.Put.pendingBytes(request, bodyBytes);
  if (request.type === "Get") return TRAITS.Get.pendingBytes(request, bodyBytes);
  return traitsOf(request.type).pendingBytes(request, bodyBytes);
}

export function withCopiedKeys<Request extends ClientRequest>(request: Request): Request {
  if (request.type === "Get") return TRAITS.Get.withCopiedKeys?.(request) as Request;
  return (traitsOf(request.type).withCopiedKeys?.(request) ?? request) as Request;
}

export function addedBytes(request: ClientRequest): number {
  if (request.type === "Put") return TRAITS.Put.addedBytes(request);
  return traitsOf(request.type).addedBytes(request);
}

export function carriesPassword(request: ClientRequest): boolean {
  return evaluateCondition(traitsOf(request.type).carriesPassword, request);
}

export function isEssential(request: ClientRequest): boolean {
  return evaluateCondition(traitsOf(request.type).isEssential, request);
}

export function isScan(request: ClientRequest): boolean {
  return evaluateCondition(traitsOf(request.type).isScan, request);
}

export function growsStore(request: ClientRequest): boolean {
  return evaluateCondition(traitsOf(request.type).growsStore, request);
}

function evaluateCondition(condition: Condition<ClientRequest>, request: ClientRequest): boolean {
  return typeof condition === "boolean" ? condition : condition(request);
}
