import type {
  ClientReply,
  ErrorReply,
  GetRequest,
  LinkFault,
  NodeId,
  NodeStatus,
  Principal,
  RangeRequest,
  RequestAnsweredBy,
  RequestId,
  StorageState,
} from "@quorate/wire";
import { CLIENT_REQUESTS, LOST_FILES_REMEDY } from "@quorate/wire";
import { type AccessParts, AccessRequests } from "./access/access-requests.ts";
import { ownerOf } from "./access/owner-of.ts";
import { AdminRequests } from "./admin-requests.ts";
import type { BackupRequests } from "./backup/backup-requests.ts";
import type { Forwarder } from "./forwarding/forwarder.ts";
import type { RequestContext } from "./request-context.ts";
import { addedBytes } from "./request-traits.ts";
import { Proposer } from "./writes/proposer.ts";
import type { KvResult } from "../kv/commands/kv-result.ts";
import type { KvStateMachine } from "../kv/kv-state-machine.ts";
import type { Clock } from "../ports/clock.ts";
import type { Shortage } from "../storage/index.ts";
import { ClusterClock, newestStampMs } from "./writes/cluster-clock.ts";
import type { Gates } from "../faults/gates.ts";
import type { LabRequests } from "./lab-requests.ts";
import { LeaseRequests } from "./lease-requests.ts";
import type { JoinDesk } from "../membership/join-desk.ts";
import type { Membership } from "../membership/membership.ts";
import type { RaftDriver } from "../driver/raft-driver.ts";
import type { RecoveryDesk } from "./recovery-desk.ts";
import { ReadPacer } from "./reads/read-pacer.ts";
import { ReadRequests } from "./reads/read-requests.ts";
import type { WhenWritable } from "./reads/read-requests.ts";
import type { Refusal } from "./refusal.ts";
import { describeRefusal } from "./refusal.ts";
import type { Telemetry } from "../reports/telemetry.ts";
import { finishUpgrade, type UpgradeRequestsOptions } from "./upgrade-requests.ts";
import type { StoreQuota } from "./writes/store-quota.ts";
import type { WriteRequest, WriteRequestsOptions } from "./writes/write-requests.ts";
import { WriteRequests } from "./writes/write-requests.ts";
import { WorkWindow } from "./writes/work-window.ts";
import { WriteWindow } from "./writes/write-window.ts";

/** A request that has exactly one reply, as opposed to a stream. */
export type UnaryRequest = RequestAnsweredBy<"anyNode" | "anyMember" | "leader">;

export interface RouterOptions extends Pick<
  WriteRequestsOptions,
  "random" | "supportedLevel" | "maxTxnOps"
> {
  readonly driver: Pick<
    RaftDriver<KvResult>,
    | "propose"
    | "beforeNextBatch"
    | "live"
    | "isLogFull"
    | "readIndex"
    | "leaseRead"
    | "transferLeadership"
    | "view"
    | "lastApplied"
    | "entryAt"
  >;
  readonly nodeId: NodeId;
  readonly forwarder: Pick<Forwarder, "forward">;
  readonly store: KvStateMachine;
  readonly access: AccessParts;
  readonly membership: Pick<Membership, "change">;
  readonly memberLevels: UpgradeRequestsOptions["memberLevels"];
  readonly joins: Pick<JoinDesk, "join">;
  readonly recovery: Pick<RecoveryDesk, "handle">;
  readonly telemetry: Pick<Telemetry, "noteCommit" | "noteRead" | "noteFailure">;
  readonly clock: Clock;
  /** The time that is recorded with changes, in ms since 1970. */
  readonly wallMs: () => number;
  /** How long an idle client session lasts. */
  readonly sessionTtlMs?: number | undefined;
  /** If absent, the store's size is unlimited. */
  readonly quota?: StoreQuota;
  readonly status: () => NodeStatus;
  /** A member's `host:port`, or null if it is unknown. */
  readonly addressOf: (id: NodeId) => string | null;
  /** Upper bound on the age of this node's state. */
  readonly ageMs: () => number;
  readonly missingWrite: (key: Uint8Array | null, isFound: boolean) => string | null;
  readonly storageState: () => StorageState;
  readonly storageShortage: () => Shortage | null;
  /** Absent if the disk neither runs short nor loses files. */
  readonly disk?: { readonly loss: string | null; refuseGrowth(bytes: number): Refusal | null };
  /** Null if fault injection is disabled. */
  readonly setFaults: ((rules: readonly LinkFault[], ttlMs: number) => string | null) | null;
  readonly lab: LabRequests;
  readonly backups: Pick<BackupRequests, "open" | "read" | "close" | "entries" | "hasBacklog">;
  /** Absent if fault injection is disabled. */
  readonly gates?: Gates | undefined;
  /** Whether this node was removed. It then serves only requests that need no membership. */
  readonly isRetired: () => boolean;
}

type Reply = (reply: ClientReply) => void;
type Done = (result: ClientReply | Refusal) => void;
/** Puts and deletes are the hot path. They bypass the handlers, which saves a closure for each. */
type HandledRequest = Exclude<UnaryRequest, { readonly type: "Put" | "Delete" }>;
type Handler<Request> = (request: Request, done: Done, context: RequestContext) => void;

/** Dispatches authorized requests that have one reply: reads to the store, writes to the log. */
export class RequestRouter {
  /** The source of timestamps for the commands that this node proposes as the leader. */
  readonly clusterClock: ClusterClock;
  readonly proposer: Proposer;
  readonly #options: RouterOptions;
  readonly #reads: ReadRequests;
  readonly #pacer: ReadPacer;
  readonly #writes: WriteRequests;
  readonly #leases: LeaseRequests;
  readonly #admin: AdminRequests;
  readonly #access: AccessRequests;
  readonly #window: WriteWindow;
  readonly #workWindow: WorkWindow;
  /** The type makes a missing handler a compile error. */
  readonly #handlers: { readonly [R in HandledRequest as R["type"]]: Handler<R> } = {
    Get: (request, done, context) => this.#read(request, done, context),
    OpenSession: (request, done, context) => this.#write(request, done, context),
    KeepSession: (request, done, context) => this.#write(request, done, context),
    CloseSession: (request, done, context) => this.#write(request, done, context),
    MoveLeader: (request, done) => this.#admin.moveLeader(request, done),
    ChangeMembers: (request, done) => this.#admin.changeMembers(request, done),
    FinishUpgrade: (request, done) => {
      const refuseByDisk = (): Refusal | null => this.#refuseByDisk();
      finishUpgrade({ ...this.#options, proposer: this.proposer, refuseByDisk }, request, done);
    },
    Found: (_request, done) =>
      done({ code: "conflict", message: `${this.#options.nodeId} already has a data directory` }),
    Upload: (_request, done) =>
      done({ code: "conflict", message: `${this.#options.nodeId} already has a data directory` }),
    Join: (request, reply) => void this.#options.joins.join(request).then(reply),
    Recover: (request, done, { caller }) => done(this.#options.recovery.handle(request, caller)),
    // A racing recovery may just have made it a member. The caller looks again.
    ReadCopy: (_request, done) =>
      done({ code: "stopping", message: `${this.#options.nodeId} is not sealed` }),
    SetFaults: (request, done) => this.#admin.setFaults(request, done),
    Range: (request, done, context) => this.#read(request, done, context),
    History: (request, done, context) =>
      this.#reads.readHistory(request, done, this.#whenReadable(request, done, context)),
    RevisionAt: (request, done, context) =>
      this.#reads.readHistory(request, done, this.#whenReadable(request, done, context)),
    Txn: (request, done, context) => this.#write(request, done, context),
    Apply: (request, done, context) => this.#write(request, done, context),
    Compact: (request, done, context) => this.#write(request, done, context),
    LeaseGrant: (request, done, context) => this.#write(request, done, context),
    LeaseRevoke: (request, done, context) => this.#write(request, done, context),
    LeaseKeepAlive: (request, done, { caller }) =>
      this.#leases.keepAlive(request, done, caller.principal),
    LeaseTimeToLive: (request, done, context) =>
      this.#leases.timeToLive(request, done, this.#whenReadable(request, done, context)),
    Leases: (request, done, context) =>
      this.#leases.list(request, done, this.#whenReadable(request, done, context)),
    AimFault: (request, done) => done(this.#options.lab.aimFault(request)),
    ReadLog: (request, done) => done(this.#options.lab.readLog(request)),
    ReadTrace: (request, done) => done(this.#options.lab.readTrace(request)),
    Measure: (request, done) => this.#options.lab.measure(request, done),
    OpenBackup: (request, done, context) => {
      const open = (): void => done(this.#options.backups.open(request, context));
      if (request.isStale) open();
      else this.#reads.whenFresh(done, open, this.#whenReadable(request, done, context));
    },
    ReadBackup: (request, done, context) => {
      const read = (): void => done(this.#options.backups.read(request, context));
      this.#whenReadable(request, done, context)(read);
    },
    CloseBackup: (request, done, context) => done(this.#options.backups.close(request, context)),
    ReadEntries: (request, done, context) => {
      const { backups } = this.#options;
      const whenReadable = this.#whenReadable(request, done, context);
      const read = (): void => done(backups.entries(request));
      whenReadable(() => {
        if (backups.hasBacklog(request)) read();
        else this.#reads.whenFresh(done, read, whenReadable);
      });
    },
    ChangeAccess: (request, done, context) => this.#access.change(request, done, context),
    ReadAccess: (request, done, context) => {
      const { caller } = context;
      const read = (): void => done(this.#access.read(request, caller));
      this.#reads.whenFresh(done, read, this.#whenReadable(request, done, context));
    },
    Status: ({ requestId, member = this.#options.nodeId }, done, context) => {
      const { nodeId, status, forwarder } = this.#options;
      if (member === nodeId) done({ type: "StatusReply", requestId, status: status() });
      else {
        forwarder.forward(member, { type: "Status", requestId }, context, (reply) => {
          const isStranger = !("type" in reply) && lacksMember(status(), member);
          done(
            isStranger
              ? { code: "invalid", message: `${member} is not a member of this cluster` }
              : reply,
          );
        });
      }
    },
  };
  #stopping = false;

  constructor(options: RouterOptions) {
    const { telemetry, clock, store } = options;
    this.#options = options;
    this.clusterClock = new ClusterClock(
      () => clock.nowMs(),
      store,
      () => newestStampMs(options.driver),
    );
    this.proposer = new Proposer(options.driver, this.clusterClock, store, options.wallMs);
    this.#window = new WriteWindow(clock);
    this.#workWindow = new WorkWindow({
      store,
      clock,
      isLeader: () => options.driver.live.role === "leader",
      userOf: (caller) => ownerOf(caller, options.access.policy).name,
      refuse: (requestId, refusal) => this.refuse(requestId, refusal),
    });
    this.#reads = new ReadRequests(options);
    this.#pacer = new ReadPacer(store, clock);
    this.#writes = new WriteRequests({
      ...options,
      proposer: this.proposer,
      noteCommit: (durationMs) => telemetry.noteCommit(durationMs),
      refuseByDisk: () => this.#refuseByDisk(),
      refuse: (requestId, refusal) => this.refuse(requestId, refusal),
    });
    this.#leases = new LeaseRequests({
      ...options,
      clusterClock: this.clusterClock,
      proposer: this.proposer,
      reads: this.#reads,
      refuseByDisk: () => this.#refuseByDisk(),
    });
    this.#admin = new AdminRequests({ ...options, refuseByDisk: () => this.#refuseByDisk() });
    this.#access = new AccessRequests({
      ...options,
      ...options.access,
      propose: (...proposal) => {
        this.#writes.flush();
        return this.proposer.propose(...proposal);
      },
      refuseByDisk: () => this.#refuseByDisk(),
    });
  }

  /** False if the request is for the leader, and this node will redirect or forward it. */
  servesHere(type: UnaryRequest["type"]): boolean {
    return (
      this.#options.driver.live.role === "leader" || CLIENT_REQUESTS[type].answeredBy !== "leader"
    );
  }

  /**
   * From now on, requests that need the leader are refused with `stopping`. Reads of keys and
   * status requests are still served.
   */
  beginStop(): void {
    this.#stopping = true;
  }

  get isStopping(): boolean {
    return this.#stopping;
  }

  /** Call after entries were applied to the store. */
  applied(): void {
    this.#reads.applied();
  }

  /** Call after each step of the driver. */
  stepped(commitIndex: number): void {
    this.#leases.earlyRenewals.onStep(commitIndex);
  }

  /** Call when the caller has disconnected. */
  release(context: RequestContext): void {
    this.#workWindow.release(context);
  }

  /** Calls `reply` once, now or later. */
  handle(request: UnaryRequest, reply: Reply, context: RequestContext): void {
    const { gates } = this.#options;
    if (gates === undefined || gates.isEmpty) this.#route(request, reply, context);
    else this.#routeThrough(gates, request, reply, context);
  }

  #routeThrough(gates: Gates, request: UnaryRequest, reply: Reply, context: RequestContext): void {
    const gated: Reply = (outgoing) => gates.meet("to", null, outgoing, reply);
    gates.meet("from", null, request, (passed) => this.#route(passed, gated, context));
  }

  #route(request: UnaryRequest, reply: Reply, context: RequestContext): void {
    const { requestId, type } = request;
    const refusal = this.#refuseByState(type);
    const leaderId = context.allowsForwarding ? this.#leaderToForwardTo(type) : null;
    if (refusal !== null) {
      reply(this.refuse(requestId, refusal));
    } else if (leaderId !== null) {
      this.#options.forwarder.forward(leaderId, request, context, this.#doneOf(requestId, reply));
    } else if (request.type === "Put" || request.type === "Delete") {
      this.#write(request, reply, context);
    } else {
      this.#callHandler(request, reply, context);
    }
  }

  /** Null if this node serves the request itself, or knows of no leader to forward it to. */
  #leaderToForwardTo(type: UnaryRequest["type"]): NodeId | null {
    return this.servesHere(type) ? null : this.#options.driver.view().leaderId;
  }

  #doneOf(requestId: RequestId, reply: Reply): Done {
    return (result) => reply("type" in result ? result : this.refuse(requestId, result));
  }

  #callHandler(request: HandledRequest, reply: Reply, context: RequestContext): void {
    // TypeScript cannot infer that the handler matches the request's type.
    const handler = this.#handlers[request.type] as Handler<HandledRequest>;
    handler(request, this.#doneOf(request.requestId, reply), context);
  }

  /** Builds the reply to a failed request, and counts the failure. */
  refuse(requestId: RequestId, refusal: Refusal): ErrorReply {
    const { telemetry, addressOf } = this.#options;
    const { code, outcome = "notApplied", leaderId = null, message, compactRevision } = refusal;
    telemetry.noteFailure();
    return {
      type: "ErrorReply",
      requestId,
      code,
      outcome,
      message: this.#describeLoss(code) ?? message ?? describeRefusal(code, leaderId),
      leaderId,
      leaderAddress: leaderId === null ? null : addressOf(leaderId),
      compactRevision: compactRevision ?? null,
      reason: refusal.reason ?? null,
      ...(typeof refusal.user === "string" ? { user: refusal.user } : {}),
    };
  }

  /** A node without its files follows no leader. Clients try another node, or report this. */
  #describeLoss(code: Refusal["code"]): string | null {
    const { nodeId, disk } = this.#options;
    if (code !== "noLeader" || typeof disk?.loss !== "string") return null;
    return `${nodeId} has lost its files: ${disk.loss}; ${LOST_FILES_REMEDY}`;
  }

  #refuseByRoom(request: WriteRequest): Refusal | null {
    const { driver, disk } = this.#options;
    const bytes = driver.live.role === "leader" ? addedBytes(request) : 0;
    return bytes === 0 || disk === undefined ? null : disk.refuseGrowth(bytes);
  }

  /** Rejects requests that a removed or stopping node must not serve. */
  #refuseByState(type: UnaryRequest["type"]): Refusal | null {
    const { isRetired, driver } = this.#options;
    if (!this.#stopping && !isRetired()) return null;
    const { answeredBy } = CLIENT_REQUESTS[type];
    if (answeredBy !== "anyNode" && isRetired()) return { code: "notMember" };
    if (answeredBy !== "leader" || !this.#stopping) return null;
    return { code: "stopping", leaderId: driver.view().leaderId };
  }

  /** A leader whose disk is full or stalled rejects writes, because it could not complete them. */
  #refuseByDisk(): Refusal | null {
    const { driver, storageState, storageShortage } = this.#options;
    const state = storageState();
    if (state === "ok" || driver.live.role !== "leader") return null;
    if (state === "full") {
      const shortage = storageShortage();
      if (shortage === null) return { code: "storageFull" };
      const message = `the leader cannot write: ${shortage.what}. ${shortage.remedy}; reads still work`;
      return { code: "storageFull", message };
    }
    return { code: "overloaded", message: "the leader's disk is stalled; retry later" };
  }

  #read(request: GetRequest | RangeRequest, done: Done, context: RequestContext): void {
    const counted: Done = (result) => {
      if ("type" in result) this.#options.telemetry.noteRead();
      done(result);
    };
    this.#reads.read(request, counted, this.#whenReadable(request, done, context));
  }

  /** Adds to the backpressure of a read: it is judged again, by the very state that it reads. */
  #whenReadable(request: UnaryRequest, done: Done, context: RequestContext): WhenWritable {
    const { caller } = context;
    return (build) =>
      this.#pacer.whenReadable(request, context, () => {
        const refusal = this.#options.access.policy.judge(request, caller);
        if (refusal === null) build();
        else done(refusal);
      });
  }

  #write(request: WriteRequest, reply: Reply, context: RequestContext): void {
    const { sharesEntries, caller } = context;
    const { principal } = caller;
    // It will be refused, so estimating, copying and queueing it would be wasted.
    const isTooLong = request.type === "Txn" && this.#writes.lengthRefusal(request) !== null;
    const work = isTooLong ? null : this.#workWindow.weigh(request, caller);
    if (work !== null) this.#writeThroughWorkWindow(request, reply, work, context);
    else if (this.#window.passes(request)) this.#propose(request, reply, sharesEntries, principal);
    else this.#writeThroughWindow(request, reply, sharesEntries, principal);
  }

  #writeThroughWorkWindow(
    request: WriteRequest,
    reply: Reply,
    work: number,
    context: RequestContext,
  ): void {
    const { sharesEntries } = context;
    const { principal } = context.caller;
    const propose = (admitted: WriteRequest, counted: Reply): void =>
      this.#writeThroughWindow(admitted, counted, sharesEntries, principal);
    this.#workWindow.add({ request, reply, propose }, work, context);
  }

  #writeThroughWindow(
    request: WriteRequest,
    reply: Reply,
    sharesEntries: boolean,
    principal: Principal | null,
  ): void {
    this.#window.add(request, reply, (admitted, counted) => {
      const refusal = this.#refuseByState(admitted.type);
      if (refusal === null) this.#propose(admitted, counted, sharesEntries, principal);
      else counted(this.refuse(admitted.requestId, refusal));
    });
  }

  #refuseByMemory(request: WriteRequest): Refusal | null {
    const { quota, driver } = this.#options;
    if (driver.live.role !== "leader") return null;
    if (!driver.isLogFull) return quota?.refuse(request) ?? null;
    const message =
      "writes outpace the leader's disk, and wait for its snapshot: retry, or write more slowly";
    return { code: "overloaded", message };
  }

  #propose(
    request: WriteRequest,
    reply: Reply,
    sharesEntries: boolean,
    principal: Principal | null,
  ): void {
    const refusal =
      this.#refuseByDisk() ?? this.#refuseByMemory(request) ?? this.#refuseByRoom(request);
    if (refusal === null) this.#writes.write(request, reply, sharesEntries, principal);
    else reply(this.refuse(request.requestId, refusal));
  }
}

/** A node that waits to be added knows no members, and so cannot tell. */
function lacksMember({ members }: Pick<NodeStatus, "members">, id: NodeId): boolean {
  return members.length > 0 && members.every((member) => member.id !== id);
}
