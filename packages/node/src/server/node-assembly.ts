import { setImmediate as nextTurn } from "node:timers/promises";
import type { Hello, HelloRefused, NodeId, NodeStatus } from "@quorate/wire";
import type { Connection, ConnectionHandlers, Listener } from "@quorate/wire/net";
import type { NodeParts } from "../api/etcd/node-parts.ts";
import type { KvResult } from "../kv/commands/kv-result.ts";
import type { KvStateMachine } from "../kv/kv-state-machine.ts";
import { chargedBytes, historyMemoryBytes } from "../kv/state/store-limits.ts";
import type { StoreLimits } from "../kv/state/store-limits.ts";
import { ContradictionError } from "../raft/index.ts";
import { StoreMonitor } from "../reports/store-monitor.ts";
import { KEY_MISSING, type PortSecurity } from "../security/port-security.ts";
import { assembleSecurity } from "./security-assembly.ts";
import { type PeerAddress, TcpTransport } from "../transport/tcp-transport.ts";
import { LabRequests } from "../service/lab-requests.ts";
import { AimedFaults } from "../faults/aimed-faults.ts";
import type { NodeAssemblyOptions } from "./assembly-options.ts";
import { Handshakes } from "../membership/handshakes.ts";
import { StartupReplay } from "../membership/startup-replay.ts";
import { UpgradeGuard } from "../membership/upgrade-guard.ts";
import { UpgradeHold } from "../membership/upgrade-hold.ts";
import { elsewhereEvent } from "../reports/member-events.ts";
import { MemberRoster } from "./member-roster.ts";
import { MemberMonitor, peersOf } from "../membership/member-monitor.ts";
import { lastIndexOf } from "./node-setup.ts";
import { ServingAssembly } from "./serving-assembly.ts";
import { assembleStatus } from "../reports/node-status.ts";
import type { NodeGauges } from "../reports/node-status.ts";
import { dueBytes } from "../driver/snapshot-taker.ts";
import { noteDropped } from "../kv/memory/dropped-memory.ts";
import { Observers } from "../reports/observers.ts";
import type { DriverObserver } from "../driver/driver-outcomes.ts";
import { RaftDriver } from "../driver/raft-driver.ts";
import { OriginKeeper } from "../membership/origin-keeper.ts";
import { ReadFreshness } from "../driver/read-freshness.ts";
import type { RequestRouter } from "../service/request-router.ts";
import { DiskAssembly } from "../service/disk/disk.ts";
import { Telemetry } from "../reports/telemetry.ts";

/** Number of most recent log entries that a status describes. */
const LOG_TAIL_ENTRIES = 256;

/**
 * Wires up one node as a replica: the driver, its storage, the connections to its peers, the port
 * and the status. {@link ServingAssembly} adds the parts that serve clients. The owner supplies the
 * environment (real or simulated), and starts and stops the node.
 */
export class NodeAssembly {
  readonly store: KvStateMachine;
  readonly security: PortSecurity;
  readonly transport: TcpTransport;
  readonly telemetry: Telemetry;
  readonly driver: RaftDriver<KvResult>;
  readonly router: RequestRouter;
  readonly #options: NodeAssemblyOptions;
  readonly #startedMs: number;
  readonly #handshakes: Handshakes;
  readonly #replay: StartupReplay;
  readonly #hold: UpgradeHold;
  readonly #guard: UpgradeGuard;
  readonly #freshness: ReadFreshness;
  readonly #aimed: AimedFaults | null;
  readonly #lab: LabRequests;
  readonly #disk: DiskAssembly;
  readonly #serving: ServingAssembly;
  readonly #storeLimits: StoreLimits;
  readonly #storeMonitor: StoreMonitor;
  readonly #roster: MemberRoster;
  #listener: Listener | null = null;

  constructor(options: NodeAssemblyOptions) {
    const { identity, directory, clock, store } = options;
    this.#options = options;
    this.store = store;
    this.#storeLimits = options.config.storeLimits;
    this.#startedMs = clock.nowMs();
    this.#freshness = new ReadFreshness({
      electionTimeoutMs: identity.electionTimeoutMs,
      stallMs: 2 * identity.heartbeatIntervalMs,
      nowMs: () => clock.nowMs(),
      confirm: (done) => this.driver.readIndex(({ kind }) => done(kind === "ready")),
    });
    const security = assembleSecurity(options, {
      proposer: () => this.router.proposer,
      acceptsWrites: () => this.#disk.logState() === "ok",
    });
    this.security = security.port;
    this.transport = this.#createTransport();
    this.telemetry = new Telemetry({
      nodeId: identity.nodeId,
      clock,
      log: options.log,
      wallMs: options.wallMs,
      view: () => this.driver.view(),
      persistSlowMs: 2 * identity.heartbeatIntervalMs,
      recoveredLastIndex: lastIndexOf(directory),
      meter: options.meter,
    });
    this.#disk = new DiskAssembly(options, {
      driver: () => this.driver,
      injectedShortage: () => this.#aimed?.disk.shortage ?? null,
      telemetry: this.telemetry,
    });
    this.#aimed = this.#createAimedFaults();
    this.#lab = new LabRequests({
      driver: () => this.driver,
      clock,
      wallMs: options.wallMs,
      trace: options.trace ?? null,
      faults: this.#aimed,
    });
    this.#roster = new MemberRoster(options, this);
    this.#guard = this.#createGuard();
    this.driver = this.#createDriver(security.observers);
    this.#replay = new StartupReplay(clock, options.log, this.driver.view());
    this.#hold = this.#createHold();
    this.#serving = this.#createServing();
    this.router = this.#serving.router;
    this.#storeMonitor = new StoreMonitor({
      store,
      ...this.#storeLimits,
      leaderId: () => this.driver.view().leaderId,
      emit: (draft) => this.telemetry.emit(draft),
    });
    this.#handshakes = this.#createHandshakes();
  }

  /** Null until the node is listening. */
  get listener(): Listener | null {
    return this.#listener;
  }

  /**
   * Starts accepting connections. Restore the store first: a partly restored store must not serve.
   *
   * @throws ListenError if the address is in use.
   */
  async listen(host: string, port: number): Promise<Listener> {
    this.#listener = await this.security.listen({
      host,
      port,
      ...this.#options.port,
      accept: (hello) => this.#replyToHello(hello),
      onConnection: (connection) => this.#onConnection(connection),
    });
    return this.#listener;
  }

  etcdParts(): NodeParts {
    return this.#serving.etcdParts();
  }

  /** Connects to the peers and starts the driver. */
  begin(): void {
    const { identity, directory } = this.#options;
    const { hardState } = directory.recovered;
    directory.requireStoreLevel(this.#guard.level);
    this.#hold.record();
    const lastIndex = lastIndexOf(directory);
    this.telemetry.emit({
      kind: "started",
      severity: "info",
      text: `started in term ${hardState.currentTerm} with last log index ${lastIndex}`,
      details: { bootId: identity.bootId, lastLogIndex: lastIndex, pid: identity.pid },
    });
    const { configuration } = this.driver.view();
    const peers = peersOf(configuration, identity.nodeId, (id) =>
      this.#roster.startupAddressOf(id),
    );
    this.#setPeers(peers, []);
    this.driver.start();
    this.#disk.begin();
    if (this.#handshakes.participation.exclusion !== null) this.driver.withdraw();
  }

  /** An application's hash may take long to compute. */
  status({ hashesApplication = true }: { hashesApplication?: boolean } = {}): NodeStatus {
    return assembleStatus({
      identity: this.#options.identity,
      view: this.driver.view(),
      lastApplied: this.driver.lastApplied,
      logTail: this.driver.termRuns(LOG_TAIL_ENTRIES),
      snapshots: this.driver.snapshotStatus(),
      addressOf: (id) => this.#roster.addressOf(id),
      etcdUrlOf: (id) => this.#handshakes.etcdUrlOf(id),
      contactOf: (id) => this.transport.contact(id, this.#handshakes.participation.exclusion),
      isLagging: (id) => this.#roster.lag.isLagging(id),
      receivedPerSecond: (id) => this.telemetry.rates.perSecond(id),
      gauges: this.#gauges(),
      storageState: this.#disk.state(),
      storageLoss: this.#disk.loss,
      storageShortage: this.#disk.loss ?? this.#disk.shortage()?.what ?? null,
      retired: this.#handshakes.isRetired,
      exclusion: this.#handshakes.participation.exclusion,
      // After an interrupted finish, the directory is ahead of the store, and cannot go back.
      storeLevel: this.#hold.isHeld ? this.#options.directory.requiredLevel : this.store.level,
      isUpgradeHeld: this.#hold.isHeld,
      sessions: this.store.sessionCount,
      stateHash: this.store.stateHash(),
      applicationHash: hashesApplication ? this.#applicationHash() : null,
      differsFrom: this.#storeMonitor.differsFrom,
      storeBytes: chargedBytes(this.store, this.#storeLimits),
      storeMaxBytes: this.#storeLimits.maxBytes,
      compactRevision: Math.max(0, this.store.compactRevision),
      oldestRevisionAtMs: this.store.history.oldestTimeMs,
      historyBytes: historyMemoryBytes(this.store.oldVersions),
      historyShortenedBy: this.#serving.housekeeper.historyShortenedBy,
      leases: this.store.leaseCount,
      watches: this.#serving.watches.watcherCount,
      lastBackupAtMs: this.#serving.backups.lastSavedAtMs,
      faultsAllowed: this.#options.config.allowFaults,
      faults: this.transport.faults,
      aimedFaults: this.#aimed?.all ?? [],
      security: this.security.status(),
    });
  }

  /** Stops serving before it returns. {@link NodeAssembly.stop} then releases the rest. */
  halt(): void {
    this.driver.halt(this.#disk.isStuck);
    this.#serving.backups.stop();
    this.#serving.forwarder.stop();
    void this.transport.close();
    void this.#listener?.close();
  }

  /** Stops everything gracefully, except the directory, which the owner closes. */
  async stop(): Promise<void> {
    this.#aimed?.beginStop();
    this.#serving.housekeeper.stop();
    this.#serving.fullDisk.stop();
    this.#disk.space.stop();
    this.#serving.watches.beginStop();
    // On a full disk, do not wait for pending writes: they were never acknowledged, and may never
    // fit.
    await this.driver.stop(this.#disk.isStuck);
    this.telemetry.stop();
    this.#aimed?.stop();
    this.#serving.forwarder.stop();
    await this.transport.close();
    // Watchers are sent their last progress notifications in a turn of their own.
    await nextTurn();
    this.#serving.watches.stop();
    this.security.close();
    await this.#listener?.close();
    this.#serving.backups.stop();
    this.#serving.access.control.audit.stop();
    this.#serving.budget.stop();
  }

  #createTransport(): TcpTransport {
    const { links, clock, random, stack } = this.#options;
    return new TcpTransport({
      // `begin` sets the peers from the core's configuration before the transport starts.
      peers: [],
      helloTo: (peer, bulk) => this.#handshakes.hello(peer, bulk),
      judge: (hello) =>
        this.security.isKeyMissing ? KEY_MISSING : this.#handshakes.validateOutbound(hello),
      whenReady: (dial) => this.#replay.whenOver(dial),
      dialer: this.security.dialer,
      limits: links,
      clock,
      random,
      onRefused: (peer, refusal, byPeer) => {
        this.#handshakes.refused(peer, refusal, byPeer);
        const hasOrigin = this.driver.view().origin !== null;
        if (byPeer) this.#options.onRefused?.({ peer, refusal, hasOrigin });
      },
      onUnreachable: (peer, { address, kind, message }) => {
        // A closed port is normal while a peer starts or restarts.
        const level = kind === "unresolved" || kind === "timeout" ? "warn" : "info";
        this.#options.log[level](
          { peer, address, code: kind },
          `cannot reach ${peer} at ${message}`,
        );
      },
      filter: {
        admits: (from, message) =>
          this.#disk.loss === null && this.#handshakes.admits(from, message),
        outbound: (message, to) =>
          this.#disk.outbound(to, this.#handshakes.participation.outbound(message)),
      },
      onElsewhere: (...found) => this.telemetry.emit(elsewhereEvent(...found)),
      stack,
    });
  }

  #createAimedFaults(): AimedFaults | null {
    const { identity, clock, log, directory, config, exits } = this.#options;
    if (!config.allowFaults || exits === undefined) return null;
    return new AimedFaults({
      nodeId: identity.nodeId,
      clock,
      log,
      storage: directory,
      exits,
      setLinks: (links) => this.transport.setFaults(links),
      emit: (draft) => this.telemetry.emit(draft),
    });
  }

  #createDriver(security: readonly DriverObserver<KvResult>[]): RaftDriver<KvResult> {
    const { directory, observers = [], createCore, snapshotChunkMaxBytes } = this.#options;
    const ports = {
      storage: this.#guard.around(this.#aimed?.disk ?? directory),
      transport: this.#aimed?.gates.around(this.transport) ?? this.transport,
    };
    return new RaftDriver<KvResult>({
      ...(this.#options.boundary?.around(ports) ?? ports),
      config: this.#options.raft,
      tickIntervalMs: this.#options.config.tickIntervalMs,
      clock: this.#options.clock,
      random: this.#options.random,
      stateMachine: this.store,
      isRestored: this.#options.isRestored ?? false,
      snapshots: directory.snapshots,
      room: this.#disk.space,
      snapshotLogBytes: this.#options.config.snapshotLogBytes,
      snapshotSendBytesPerSecond: this.#options.config.snapshotSendBytesPerSecond,
      onContradicted: ({ message }) => this.#contradicted(message),
      observer: new Observers<KvResult>([
        ...security,
        this.telemetry.source,
        this.telemetry.rates,
        this.telemetry,
        this.#lab,
        ...this.#disk.observers,
        this.#roster,
        this.#monitorMembers(),
        this.#createOriginKeeper(),
        // These parts are created after the driver, so they are looked up on each call.
        {
          onStep: (before, after) => this.#serving.housekeeper.onStep(before, after),
          onMessageSent: (_to, message) => this.#guard.beforeSend(message),
          onMessageReceived: (_from, message) => this.#serving.housekeeper.onMessage(message),
          onApplied: (entry, result) => {
            this.#serving.housekeeper.onApplied(entry, result);
            this.#serving.access.onApplied(entry, result);
            this.#storeMonitor.onApplied(entry, result);
            if (result?.kind === "upgraded") this.#enforceLevel();
            else if (result?.kind === "epochBegun") this.#updateClients();
          },
          // The compacted entries are in the old generation, so only a full collection frees them.
          onSnapshotTaken: (_name, { bytes }) => noteDropped(dueBytes(0, bytes)),
          onSnapshotInstalled: () => {
            this.#storeMonitor.replaced();
            this.#serving.backups.restored();
            this.#enforceLevel();
            this.#updateClients();
          },
        },
        ...(this.#options.meter === undefined ? [] : [this.#options.meter]),
        ...observers,
      ]),
      ...(snapshotChunkMaxBytes === undefined ? {} : { snapshotChunkMaxBytes }),
      ...(createCore === undefined ? {} : { createCore }),
    });
  }

  #createServing(): ServingAssembly {
    return new ServingAssembly(this.#options, {
      driver: this.driver,
      transport: this.transport,
      security: this.security,
      telemetry: this.telemetry,
      roster: this.#roster,
      hold: this.#hold,
      freshness: this.#freshness,
      lab: this.#lab,
      faults: this.#aimed,
      storeLimits: this.#storeLimits,
      status: () => this.status(),
      disk: this.#disk,
      isRetired: () => this.#handshakes.isRetired,
    });
  }

  async #replyToHello(hello: Hello): Promise<Hello | HelloRefused> {
    if (hello.role === "peer") await new Promise<void>((done) => this.#replay.whenOver(done));
    // An injected partition also drops the reply to a hello.
    if (hello.role === "peer" && this.transport.isCutOff(hello.from)) await never();
    return await this.#handshakes.replyTo(hello);
  }

  #onConnection(connection: Connection): ConnectionHandlers {
    if (connection.remoteHello.role === "peer") return this.transport.accept(connection);
    return this.#serving.accept(connection);
  }

  /** Keeps releases that lack the store's level from opening the directory or receiving the log. */
  #enforceLevel(): void {
    this.#options.directory.requireStoreLevel(this.store.level);
    this.#handshakes.recheckPeers();
  }

  #contradicted(evidence: string): void {
    const { onContradicted, clock } = this.#options;
    if (onContradicted === undefined) throw new ContradictionError(evidence);
    this.driver.halt(this.#disk.isStuck);
    clock.soon(() => onContradicted(evidence));
  }

  #updateClients(): void {
    this.#handshakes.updateClients(this.#listener?.connections ?? []);
  }

  #setPeers(peers: readonly PeerAddress[], retired: readonly NodeId[]): void {
    this.security.setMembers(peers.map(({ address }) => address));
    this.transport.setPeers(peers, retired);
  }

  #applicationHash(): string | null {
    const hash = (): string | null => this.store.applicationHash();
    return this.#options.boundary === undefined ? hash() : this.#options.boundary.run(hash);
  }

  #gauges(): NodeGauges {
    const { clock, directory, residentBytes } = this.#options;
    return {
      ...this.telemetry.counters(),
      uptimeMs: Math.round(clock.nowMs() - this.#startedMs),
      revision: this.store.revision,
      keyCount: this.store.keyCount,
      clientConnections: this.#clientConnections(),
      residentBytes: residentBytes(),
      storageBytes: directory.sizeBytes(),
    };
  }

  #clientConnections(): number {
    let count = 0;
    for (const connection of this.#listener?.connections ?? []) {
      if (connection.remoteHello.role === "client") count += 1;
    }
    return count;
  }

  #monitorMembers(): MemberMonitor {
    return new MemberMonitor({
      nodeId: this.#options.identity.nodeId,
      startupAddressOf: (id) => this.#roster.startupAddressOf(id),
      setPeers: (peers, retired) => this.#setPeers(peers, retired),
      freshness: this.#freshness,
      view: () => this.driver.live,
      lastApplied: () => this.driver.lastApplied,
      onApplied: () => {
        this.#replay.applied(this.driver.lastApplied);
        this.#serving.applied();
      },
      onRestored: () => this.#serving.watches.restored(),
      onReceived: (from, message) => this.#handshakes.received(from, message),
      onStep: (view) => {
        this.#roster.membership.observe(view);
        this.#serving.observe(view);
        this.#serving.router.stepped(view.commitIndex);
      },
    });
  }

  #createGuard(): UpgradeGuard {
    const { directory } = this.#options;
    return new UpgradeGuard({
      store: this.store,
      entries: directory.recovered.entries,
      requireStoreLevel: (level) => directory.requireStoreLevel(level),
      recheckPeers: () => this.#handshakes.recheckPeers(),
    });
  }

  #createHold(): UpgradeHold {
    const { directory, config } = this.#options;
    return new UpgradeHold({
      store: this.store,
      isSet: config.holdUpgrades,
      autoJoin: config.autoJoin,
      peerStart: (id) => directory.peerIdentity(id),
      rememberPeer: (id, start, done) => directory.rememberPeer(id, start, done),
    });
  }

  #createHandshakes(): Handshakes {
    const { identity, directory, clock } = this.#options;
    return new Handshakes({
      identity,
      bootNumber: directory.identity.bootNumber,
      store: this.store,
      requiredLevel: () => this.#guard.level,
      hold: this.#hold,
      etcdUrl: this.#options.etcdUrl,
      addressOf: (id) => this.#roster.addressOf(id),
      live: () => this.driver.live,
      view: () => this.driver.view(),
      clock,
      peerStart: (id) => directory.peerIdentity(id),
      rememberPeer: (id, start, done) => directory.rememberPeer(id, start, done),
      emit: (event) => this.telemetry.emit(event),
      inboundOf: (id) => this.transport.inboundOf(id),
      hasTriedAllPeers: () => this.transport.hasTriedAll,
      onContradicted: (evidence) => this.#contradicted(evidence),
      readIndex: (done) => this.driver.readIndex(done),
      withdraw: () => this.driver.withdraw(),
      repeatHandshakes: () => this.transport.greetAgain(),
      recheck: (validate) => this.transport.recheck(validate),
      onReplaced: (replacement) => this.#options.onReplaced?.(replacement),
    });
  }

  #createOriginKeeper(): OriginKeeper {
    const { nodeId, incarnation } = this.#options.identity;
    return new OriginKeeper({
      nodeId,
      incarnation,
      random: this.#options.random,
      outboundHelloOf: (id) => this.transport.answerOf(id),
      mint: (origin) => this.driver.mintOrigin(origin),
      onKnown: () => {
        this.#handshakes.recheckPeers();
        this.#updateClients();
      },
    });
  }
}

function never(): Promise<never> {
  return new Promise(() => undefined);
}
