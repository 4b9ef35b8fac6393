import type { LogEntry, LogIndex, NodeStatus } from "@quorate/wire";
import type { Connection, ConnectionHandlers } from "@quorate/wire/net";
import type { NodeParts } from "../api/etcd/node-parts.ts";
import { ReplyScheduler } from "../api/shared/reply-scheduler.ts";
import { NativeConnection } from "../api/native/native-connection.ts";
import { NativeClients } from "../api/native/native-clients.ts";
import type { Account } from "../budget/account.ts";
import { MemoryBudget } from "../budget/memory-budget.ts";
import { budgetWithin } from "../config/memory-quota.ts";
import type { RaftDriver } from "../driver/raft-driver.ts";
import type { AimedFaults } from "../faults/aimed-faults.ts";
import type { KvResult } from "../kv/commands/kv-result.ts";
import type { StoreLimits } from "../kv/state/store-limits.ts";
import { FullDiskHandOver } from "../maintenance/full-disk-hand-over.ts";
import { Housekeeper } from "../maintenance/housekeeper.ts";
import type { MemberLevels } from "../membership/supported-level.ts";
import { anyPeerServesEtcd, memberLevels, supportedLevel } from "../membership/supported-level.ts";
import type { UpgradeHold } from "../membership/upgrade-hold.ts";
import type { RaftView } from "../raft/index.ts";
import { RecoveryDesk } from "../service/recovery-desk.ts";
import { shareStatus } from "../reports/shared-status.ts";
import type { Telemetry } from "../reports/telemetry.ts";
import type { PortSecurity } from "../security/port-security.ts";
import { ownerOf } from "../service/access/owner-of.ts";
import { BackupRequests } from "../service/backup/backup-requests.ts";
import { Forwarder } from "../service/forwarding/forwarder.ts";
import type { LabRequests } from "../service/lab-requests.ts";
import { LeadershipWaits } from "../service/leadership-waits.ts";
import { describeMissingWrite } from "../service/writes/missing-writes.ts";
import { NodeService } from "../service/node-service.ts";
import type { ReadFreshness } from "../driver/read-freshness.ts";
import { ReplyRoom } from "../service/reply-room.ts";
import type { Caller } from "../service/request-context.ts";
import { RequestRouter } from "../service/request-router.ts";
import { StoreQuota } from "../service/writes/store-quota.ts";
import { WatchHub } from "../service/watch/watch-hub.ts";
import { WatchRequests } from "../service/watch/watch-requests.ts";
import type { TcpTransport } from "../transport/tcp-transport.ts";
import { type AssembledAccess, assembleAccess } from "./access-assembly.ts";
import type { NodeAssemblyOptions } from "./assembly-options.ts";
import type { DiskAssembly } from "../service/disk/disk.ts";
import type { MemberRoster } from "./member-roster.ts";

/** The parts of a node that its service is built on. */
export interface ReplicaParts {
  readonly driver: RaftDriver<KvResult>;
  readonly transport: TcpTransport;
  readonly security: PortSecurity;
  readonly telemetry: Telemetry;
  readonly roster: MemberRoster;
  readonly hold: UpgradeHold;
  readonly freshness: ReadFreshness;
  readonly lab: LabRequests;
  /** Null if fault injection is disabled. */
  readonly faults: AimedFaults | null;
  readonly storeLimits: StoreLimits;
  readonly status: () => NodeStatus;
  readonly disk: DiskAssembly;
  readonly isRetired: () => boolean;
}

/** Wires up the half of a node that serves clients: the service, its front end and store maintenance. */
export class ServingAssembly {
  readonly router: RequestRouter;
  readonly housekeeper: Housekeeper;
  readonly fullDisk: FullDiskHandOver;
  readonly watches: WatchHub;
  readonly forwarder: Forwarder;
  readonly backups: BackupRequests;
  readonly access: AssembledAccess;
  readonly budget: MemoryBudget;
  readonly #options: NodeAssemblyOptions;
  readonly #replica: ReplicaParts;
  readonly #service: NodeService;
  readonly #replyScheduler: ReplyScheduler;
  readonly #leadershipWaits: LeadershipWaits;
  readonly #clients: NativeClients;

  constructor(options: NodeAssemblyOptions, replica: ReplicaParts) {
    const { clock, store } = options;
    this.#options = options;
    this.#replica = replica;
    this.budget =
      options.budget ??
      new MemoryBudget({ totalBytes: budgetWithin(Infinity, replica.storeLimits.maxBytes), clock });
    this.#clients = new NativeClients(this.budget, clock, options.port.connectionsMax);
    this.#replyScheduler = new ReplyScheduler(clock);
    this.#leadershipWaits = new LeadershipWaits(clock);
    this.watches = new WatchHub(store, clock);
    this.forwarder = this.#createForwarder();
    this.backups = new BackupRequests({
      ...options,
      driver: replica.driver,
      limits: replica.storeLimits,
      openAccount: (caller, onEvicted) => this.#openAccount(caller, onEvicted),
      guard: (run) => (options.boundary === undefined ? run() : options.boundary.run(run)),
    });
    this.access = assembleAccess(options, replica);
    replica.security.clients = {
      limits: this.#clients.limits(replica.security.hasCertificate),
      admits: ({ from: name }, address, identity, isEncrypted) => {
        const caller = this.access.control.callerOf({ name, address, isEncrypted }, identity);
        return this.#clients.admits(ownerOf(caller, this.access.policy), isEncrypted);
      },
    };
    this.router = this.#createRouter();
    this.#service = this.#createService();
    this.housekeeper = new Housekeeper({
      proposer: this.router.proposer,
      store,
      clock,
      clusterClock: this.router.clusterClock,
      limits: replica.storeLimits,
      acceptsWrites: () => replica.disk.logState() === "ok",
      random: options.random,
      supportedLevel: () => supportedLevel(this.#memberLevels()),
      hold: replica.hold,
      anyServesEtcd: () => this.#anyServesEtcd(),
    });
    this.fullDisk = new FullDiskHandOver({
      ...options.identity,
      clock,
      forwarder: this.forwarder,
      driver: replica.driver,
      storageState: () => replica.disk.state(),
    });
  }

  /** Serves a client connection that has completed its handshake. */
  accept(connection: Connection): ConnectionHandlers {
    return new NativeConnection({
      connection,
      service: this.#service,
      log: this.#options.log,
      clock: this.#options.clock,
      meter: this.#options.meter,
      onLogin: () => this.#replica.security.noteLogin(connection),
      scheduler: this.#replyScheduler,
      clients: this.#clients,
      leadershipWaits: this.#leadershipWaits,
    });
  }

  /** What the front end for etcd's API runs on. */
  etcdParts(): NodeParts {
    const { identity, store, clock, random, log } = this.#options;
    return {
      clusterId: identity.clusterId,
      nodeId: identity.nodeId,
      service: this.#service,
      driver: this.#replica.driver,
      tls: this.#options.tls ?? null,
      wallMs: this.#options.wallMs,
      isRetired: this.#replica.isRetired,
      store,
      storeMaxBytes: this.#replica.storeLimits.maxBytes,
      clock,
      random,
      log,
    };
  }

  /** Call after each step of the core. */
  observe(view: RaftView): void {
    this.#leadershipWaits.observe(view.role === "leader");
    this.access.control.observe(view.configuration);
    this.fullDisk.check();
  }

  /** Call after entries or a snapshot have changed the store. */
  applied(): void {
    this.access.control.applied();
    this.router.applied();
    // The round then runs between the dispatch and the flush of the write's reply, so a connection
    // gets that reply and its events in one socket write, and its client can react to both at once.
    if (this.watches.applied()) this.#replyScheduler.schedule();
    this.backups.applied();
  }

  #openAccount(caller: Caller, onEvicted: (reason: string) => void): Account {
    return this.budget.open(ownerOf(caller, this.access.policy), onEvicted);
  }

  #createForwarder(): Forwarder {
    const { identity, clock } = this.#options;
    const { driver, transport, security } = this.#replica;
    return new Forwarder({
      clusterId: identity.clusterId,
      bootId: identity.bootId,
      dialer: security.dialer,
      hasTls: security.hasCertificate,
      open: (caller, onEvicted) => this.#openAccount(caller, onEvicted),
      clock,
      leaderId: () => driver.view().leaderId,
      routeTo: (id) => {
        const { connected, address } = transport.contact(id);
        const hello = transport.answerOf(id);
        if (!connected || address === null || hello === null || transport.isCutOff(id)) return null;
        return { id, address, bootId: hello.bootId };
      },
    });
  }

  #createRouter(): RequestRouter {
    const { store, clock, sessionTtlMs, random } = this.#options;
    const replica = this.#replica;
    const { driver, transport, roster } = replica;
    return new RequestRouter({
      nodeId: this.#options.identity.nodeId,
      forwarder: this.forwarder,
      access: this.access,
      driver,
      store,
      membership: roster.membership,
      joins: roster.joins,
      recovery: new RecoveryDesk({
        ...replica,
        sealing: this.#options.sealing,
        log: this.#options.log,
      }),
      telemetry: replica.telemetry,
      clock,
      wallMs: this.#options.wallMs,
      sessionTtlMs,
      random,
      // Requests wait for a level that is about to be enabled, which a held one is not.
      supportedLevel: () =>
        replica.hold.isHeld ? store.level : supportedLevel(this.#memberLevels()),
      memberLevels: () => this.#memberLevels(),
      maxTxnOps: replica.storeLimits.maxTxnOps,
      quota: new StoreQuota(store, replica.storeLimits, () => this.backups.retainedBytes),
      status: replica.status,
      // Prefer the address at which the peer was reached: the configured one may be out of date.
      addressOf: (id) => transport.contact(id).address ?? roster.addressOf(id),
      ageMs: () => replica.freshness.ageMs(driver.live, driver.lastApplied),
      missingWrite: (key, isFound) => {
        const { lastApplied } = driver;
        const { commitIndex, lastLogIndex, configuration } = driver.view();
        const isMember = configuration.voters.length > 0;
        const entryAt = (index: LogIndex): LogEntry | null => driver.entryAt(index);
        const log = { lastApplied, commitIndex, lastLogIndex, entryAt };
        return describeMissingWrite(key, isFound, { isMember, ...log });
      },
      storageState: () => replica.disk.logState(),
      storageShortage: () => replica.disk.shortage(),
      disk: replica.disk,
      setFaults: replica.faults?.setRules.bind(replica.faults) ?? null,
      gates: replica.faults?.gates,
      lab: replica.lab,
      backups: this.backups,
      isRetired: replica.isRetired,
    });
  }

  #createService(): NodeService {
    const { store, identity, clock } = this.#options;
    const { telemetry, status } = this.#replica;
    return new NodeService({
      access: this.access.control,
      maxTxnOps: this.#replica.storeLimits.maxTxnOps,
      router: this.router,
      forwarder: this.forwarder,
      backups: this.backups,
      replyRoom: new ReplyRoom({
        store,
        // It holds only pending memory, which is never taken back.
        open: (caller) => this.#openAccount(caller, () => undefined),
      }),
      watches: new WatchRequests(this.watches, store),
      telemetry,
      subscriptions: {
        bootId: identity.bootId,
        clock,
        events: telemetry.events,
        status: shareStatus(status, clock),
      },
    });
  }

  #anyServesEtcd(): boolean | null {
    if (this.#options.etcdUrl !== undefined) return true;
    const { driver, transport } = this.#replica;
    const { nodeId } = this.#options.identity;
    return anyPeerServesEtcd(driver.view().configuration, nodeId, (id) => transport.callOf(id));
  }

  #memberLevels(): MemberLevels {
    const { driver, transport } = this.#replica;
    const { nodeId } = this.#options.identity;
    return memberLevels(driver.view().configuration, nodeId, (id) => transport.answerOf(id));
  }
}
