import type { Configuration, NodeId } from "@quorate/wire";
import { ORIGIN_CAPABILITY } from "@quorate/wire";
import type { SeededRandom } from "@quorate/wire/random";
import type { MemoryBudget } from "@quorate/node/internal/budget/memory-budget";
import { withDefaults } from "@quorate/node/internal/config/settings";
import { Proposer } from "@quorate/node/internal/service/writes/proposer";
import type { KvResult } from "@quorate/node/internal/kv/commands/kv-result";
import { NEWEST_LEVEL } from "@quorate/node/internal/kv/primitives/features";
import type { KvStateMachine } from "@quorate/node/internal/kv/kv-state-machine";
import type { StoreLimits } from "@quorate/node/internal/kv/state/store-limits";
import { STORE_LIMITS } from "@quorate/node/internal/kv/state/store-limits";
import { ClusterClock, newestStampMs } from "@quorate/node/internal/service/writes/cluster-clock";
import { Housekeeper } from "@quorate/node/internal/maintenance/housekeeper";
import { WatchHub } from "@quorate/node/internal/service/watch/watch-hub";
import type { Clock } from "@quorate/node/internal/ports/clock";
import type { Random } from "@quorate/node/internal/ports/random";
import type { RaftConfig } from "@quorate/node/internal/raft/index";
import type { DriverObserver } from "@quorate/node/internal/driver/driver-outcomes";
import { PORT_LIMITS } from "@quorate/node/internal/server/assembly-options";
import { NodeAssembly } from "@quorate/node/internal/server/node-assembly";
import { allMembers } from "@quorate/node/internal/raft/index";
import type { Log } from "@quorate/node/internal/reports/log";
import { Observers } from "@quorate/node/internal/reports/observers";
import { OriginKeeper } from "@quorate/node/internal/membership/origin-keeper";
import type { CreateCore } from "@quorate/node/internal/driver/raft-driver";
import { RaftDriver } from "@quorate/node/internal/driver/raft-driver";
import { PEER_LINK_DEFAULTS } from "@quorate/node/internal/transport/tcp-transport";
import type { Coverage } from "@quorate/node/internal/sim/checkers/coverage";
import { SimDirectory } from "../disk/sim-directory.ts";
import type { SimDirectoryOptions } from "../disk/sim-directory.ts";
import type { SimNetwork } from "./sim-network.ts";
import type { SnapshotSettings } from "../machine/snapshot-settings.ts";
import type { SimProcess } from "../machine/sim-process.ts";
import { incarnationOf } from "../disk/sim-identity.ts";
import { type Issuer, simCertificate, simTls } from "./sim-tls.ts";
import { SimStack } from "./sim-stack.ts";
import type { SimStreams } from "./sim-streams.ts";
import { SimTransport } from "./sim-transport.ts";

/** The port on which every simulated node listens. */
export const SIM_PORT = 7001;
/** Connection limit: enough for two per server and for the clients, but not for a flood. */
export const SIM_CONNECTIONS_MAX = 40;
export const SIM_CLUSTER_ID = "simulated";

/** The components of a node's process that do not depend on the fabric. */
export interface NodeIngredients {
  readonly config: RaftConfig;
  readonly tickIntervalMs: number;
  readonly snapshots: SnapshotSettings;
  /** TTL of the sessions that the node opens on behalf of clients. */
  readonly sessionTtlMs: number;
  /** Null: the store keeps to the features of 0.1, if the fabric allows that. */
  readonly storeLimits: StoreLimits | null;
  /** Whether the node claims to serve etcd's API, which changes how the store numbers and retains. */
  readonly servesEtcd?: boolean | undefined;
  /** Default: that of a node without a memory limit. */
  readonly budget?: MemoryBudget;
  readonly process: SimProcess;
  readonly clock: Clock;
  readonly random: SeededRandom;
  readonly machine: KvStateMachine;
  readonly directory: Omit<SimDirectoryOptions, "addresses">;
  readonly observer: DriverObserver<KvResult>;
  readonly createCore: CreateCore;
}

/** A node's driver, and how others reach it. */
export interface NodeFabric {
  readonly driver: RaftDriver<KvResult>;
  /** Supplies the timestamps of its commands. */
  readonly clusterClock: ClusterClock;
  /** For watchers without a connection. Null if watches are available only through the port. */
  readonly watches: WatchHub | null;
  /** Starts listening and participating, once the state is restored. */
  begin(): void;
  /** Reports a lost connection to `peer`, for a fabric that cannot detect this itself. */
  peerDown(peer: NodeId, refused: boolean): void;
}

/** There are no handshakes in this fabric, so every member is assumed to support origins. */
function originKeeper(
  driver: () => RaftDriver<KvResult>,
  nodeId: NodeId,
  random: Random,
): OriginKeeper {
  return new OriginKeeper({
    nodeId,
    incarnation: incarnationOf(nodeId),
    random,
    outboundHelloOf: (id) => ({
      incarnation: incarnationOf(id),
      capabilities: [ORIGIN_CAPABILITY],
    }),
    mint: (origin) => driver().mintOrigin(origin),
    onKnown: () => undefined,
  });
}

/** Whole messages over a network that drops, duplicates and reorders them: harsher than TCP. */
export function messageFabric(ingredients: NodeIngredients, network: SimNetwork): NodeFabric {
  const { config, process, random, snapshots, directory } = ingredients;
  const transport = new SimTransport(config.nodeId, network, process);
  const keeper = originKeeper(() => driver, config.nodeId, random.fork("origin"));
  const { machine, clock, storeLimits } = ingredients;
  const clusterClock = new ClusterClock(
    () => clock.nowMs(),
    machine,
    () => newestStampMs(driver),
  );
  const watches = new WatchHub(machine, clock);
  const driver: RaftDriver<KvResult> = new RaftDriver<KvResult>({
    config,
    tickIntervalMs: ingredients.tickIntervalMs,
    storage: directory.storage,
    transport,
    clock: ingredients.clock,
    random: random.fork("core"),
    stateMachine: ingredients.machine,
    snapshots: directory.snapshots,
    snapshotLogBytes: snapshots.logBytes,
    snapshotChunkMaxBytes: snapshots.pieceMaxBytes,
    snapshotSendBytesPerSecond: snapshots.sendBytesPerSecond,
    createCore: ingredients.createCore,
    observer: new Observers<KvResult>([
      keeper,
      // The driver is constructed before the components that use it.
      {
        onStep: (before, after) => (housekeeper ?? clusterClock).onStep(before, after),
        onMessageReceived: (_from, message) => clusterClock.onMessage(message),
        onApplied: (entry, result) => {
          if (housekeeper === null) return;
          housekeeper.onApplied(entry, result);
          watches.applied();
        },
        onSnapshotInstalled: () => {
          watches.restored();
          watches.applied();
        },
      },
      ingredients.observer,
    ]),
  });
  const housekeeper =
    storeLimits === null
      ? null
      : new Housekeeper({
          proposer: new Proposer(driver, clusterClock, machine, () => clock.nowMs()),
          store: machine,
          clock,
          clusterClock,
          config: { storeLimits },
          disk: { logState: () => (directory.isFull() ? "full" : "ok") },
          random: ingredients.random,
          roster: {
            supportedLevel: () => NEWEST_LEVEL,
            // This fabric has no hellos, so each leader records only what it does itself.
            anyServesEtcd: () => ingredients.servesEtcd === true,
          },
        });
  return {
    driver,
    clusterClock,
    watches,
    begin: () => driver.start(),
    peerDown: (peer, refused) => transport.peerDown(peer, refused),
  };
}

/** The cluster that a node belongs to, and where its members run. */
export interface NodePlace {
  readonly clusterId: string;
  readonly hostOf: (id: NodeId) => string;
  /** Default: derived from the incarnation and the boot number, which a restored copy repeats. */
  readonly bootId?: string;
  /** Default: the cluster has no certificates. */
  readonly issuer?: Issuer | undefined;
}

const ONLY_CLUSTER: NodePlace = { clusterId: SIM_CLUSTER_ID, hostOf: (id) => id };

/** A socket that is closed for lack of room is told nothing, so only the node's log shows why. */
function coverageLog(coverage: Coverage): Log {
  const warn = (facts: unknown): void => {
    const { code } = facts as { readonly code?: unknown };
    if (code === "tooManyUnauthenticated") coverage.add("connectionsOverLimit");
  };
  return { debug: () => undefined, info: () => undefined, warn };
}

/** The daemon's real components, including its connections, over byte streams. */
export function streamFabric(
  ingredients: NodeIngredients,
  streams: SimStreams,
  bootstrap: Configuration,
  { clusterId, hostOf, bootId, issuer }: NodePlace = ONLY_CLUSTER,
): NodeFabric & { readonly assembly: NodeAssembly } {
  const { config, process, clock, snapshots, directory } = ingredients;
  const { nodeId } = config;
  const { identity } = directory;
  const addresses = new Map(allMembers(bootstrap).map((id) => [id, simAddress(hostOf(id))]));
  if (issuer !== undefined) {
    streams.certify(
      hostOf(nodeId),
      simCertificate({ kind: "node", clusterId, name: nodeId, serial: "1" }),
    );
  }
  const assembly = new NodeAssembly({
    identity: {
      clusterId,
      nodeId,
      incarnation: identity.incarnation,
      bootId: bootId ?? `${identity.incarnation}-${identity.bootNumber}`,
      softwareVersion: "simulated",
      pid: identity.bootNumber,
      address: simAddress(hostOf(nodeId)),
      dataDirectory: `/${nodeId}`,
      electionTimeoutMs: config.electionTicks * ingredients.tickIntervalMs,
      heartbeatIntervalMs: config.heartbeatTicks * ingredients.tickIntervalMs,
    },
    directory: new SimDirectory({ ...directory, addresses }),
    store: ingredients.machine,
    raft: config,
    config: withDefaults({
      tickIntervalMs: ingredients.tickIntervalMs,
      snapshotLogBytes: snapshots.logBytes,
      snapshotSendBytesPerSecond: snapshots.sendBytesPerSecond,
      storeLimits: ingredients.storeLimits ?? STORE_LIMITS,
    }),
    snapshotChunkMaxBytes: snapshots.pieceMaxBytes,
    sessionTtlMs: ingredients.sessionTtlMs,
    etcdUrl: ingredients.servesEtcd === true ? `http://${hostOf(nodeId)}:2379` : undefined,
    ...(ingredients.budget === undefined ? {} : { budget: ingredients.budget }),
    port: { ...PORT_LIMITS, connectionsMax: SIM_CONNECTIONS_MAX },
    tls: issuer === undefined ? null : simTls(issuer),
    links: PEER_LINK_DEFAULTS,
    clock,
    random: ingredients.random.fork("core"),
    stack: new SimStack(streams, hostOf(nodeId), process, clock),
    log: coverageLog(streams.coverage),
    wallMs: () => Math.round(clock.nowMs()),
    residentBytes: () => 0,
    observers: [ingredients.observer],
    createCore: ingredients.createCore,
  });
  return {
    assembly,
    driver: assembly.driver,
    clusterClock: assembly.clusterClock,
    watches: null,
    begin: () => {
      void assembly.listen(hostOf(nodeId), SIM_PORT).then(() => assembly.begin());
    },
    // Its connections detect this themselves.
    peerDown: () => undefined,
  };
}

/** A node's address. */
export function simAddress(id: NodeId): string {
  return `${id}:${SIM_PORT}`;
}
