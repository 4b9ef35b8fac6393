import type { NodeEvent, NodeId } from "@quorate/wire";
import { configurationOf } from "@quorate/wire";
import { SimSnapshotFiles, SimSnapshotStore } from "../../../sim/src/disk/sim-snapshot-store.ts";
import type { NodeConfig } from "../../src/config/settings.ts";
import { withDefaults } from "../../src/config/settings.ts";
import type { RaftDriver } from "../../src/driver/raft-driver.ts";
import type { KvResult } from "../../src/kv/commands/kv-result.ts";
import { encodeCommand } from "../../src/kv/commands/command-codec.ts";
import { KvStateMachine } from "../../src/kv/kv-state-machine.ts";
import { BASE_LEVEL } from "../../src/kv/primitives/features.ts";
import type { NodeDirectory } from "../../src/membership/replica.ts";
import type { RaftView } from "../../src/raft/index.ts";
import { RAFT_DEFAULTS, RaftCore } from "../../src/raft/index.ts";
import { silentLogger } from "../../src/reports/log.ts";
import type { NodeIdentity } from "../../src/reports/node-status.ts";
import type { NodeAssemblyOptions } from "../../src/server/assembly-options.ts";
import { PORT_LIMITS } from "../../src/server/assembly-options.ts";
import { NodeAssembly } from "../../src/server/node-assembly.ts";
import { SimDisk } from "../../src/lab/model/disk/sim-disk.ts";
import type { PeerBoot } from "../../src/transport/peer-admission.ts";
import { PEER_LINK_DEFAULTS } from "../../src/transport/tcp-transport.ts";
import { SimulatedNetwork } from "../harness/simulated-network.ts";
import { SimClock } from "./sim-clock.ts";

export const TEST_IDENTITY: NodeIdentity = {
  clusterId: "same",
  nodeId: "n1",
  incarnation: "n1-data",
  bootId: "b",
  softwareVersion: "test",
  pid: 1,
  address: "n1:1",
  dataDirectory: "/n1",
  electionTimeoutMs: 300,
  heartbeatIntervalMs: 50,
};

export interface TestNodeOptions extends Partial<
  Omit<NodeAssemblyOptions, "directory" | "config">
> {
  readonly config?: Partial<NodeConfig>;
  readonly directory?: Partial<NodeDirectory>;
  /** The directory's table of peers. A node with the same map is a restart. */
  readonly rows?: Map<NodeId, PeerBoot>;
  /** The Raft state that the parts see, for a test that steps them itself. */
  readonly view?: () => RaftView;
  /** Overrides of the driver that decide the outcomes of proposals and reads. */
  readonly driver?: Partial<RaftDriver<KvResult>>;
}

/** The real parts of n1, in memory, in the third start of its directory. It has not begun to run. */
export function testNode({
  rows = new Map<NodeId, PeerBoot>(),
  view,
  driver = {},
  ...options
}: TestNodeOptions = {}): NodeAssembly {
  const { identity = TEST_IDENTITY, clock = new SimClock() } = options;
  const disk = new SimDisk(configurationOf({ voters: [identity.nodeId] }), () => undefined);
  const later = (done: () => void): void => clock.soon(done);
  const files = new SimSnapshotFiles();
  const node = new NodeAssembly({
    identity,
    clock,
    store: options.store ?? new KvStateMachine(),
    raft: { ...RAFT_DEFAULTS, nodeId: identity.nodeId, heartbeatTicks: 5, electionTicks: 30 },
    portLimits: PORT_LIMITS,
    peerLinkLimits: PEER_LINK_DEFAULTS,
    random: { below: () => 7 },
    stack: new SimulatedNetwork().stackOf(identity.nodeId),
    log: silentLogger(),
    wallMs: () => 1_000_000 + clock.nowMs(),
    residentBytes: () => 0,
    // The election timeout must not use up a draw of a seeded test.
    createCore: (config, recovered, _random, codec) =>
      new RaftCore(config, recovered, { below: () => 0 }, codec),
    ...options,
    config: withDefaults(options.config ?? {}),
    directory: {
      identity: { bootNumber: 3 },
      recovered: disk.recover(),
      snapshots: new SimSnapshotStore({ files, current: () => disk.snapshot, later }),
      addresses: new Map(["n1", "n2", "n3"].map((id) => [id, `${id}:1`])),
      persist: (_batch, done) => later(done),
      readEntries: (from, to, done) => later(() => done(disk.read(from, to))),
      sizeBytes: () => 0,
      close: () => Promise.resolve(),
      peerIdentity: (id) => rows.get(id) ?? null,
      rememberPeer: (id, start, done) => {
        rows.set(id, start);
        done();
      },
      requiredLevel: 1,
      requireStoreLevel: () => undefined,
      state: () => "ok",
      shortage: () => null,
      ...options.directory,
    },
  });
  script(node.driver, driver);
  if (view === undefined) return node;
  script(node.driver, {
    view,
    get live() {
      return view();
    },
  });
  return node;
}

/** Lets a test decide what some members of a real part return, in place of the rest of a cluster. */
export function script<Part extends object>(part: Part, members: NoInfer<Partial<Part>>): Part {
  return Object.defineProperties(part, Object.getOwnPropertyDescriptors<object>(members));
}

/** Passes each event of `node` to `onEvent`. */
export function followEvents(
  { telemetry }: NodeAssembly,
  onEvent: (event: NodeEvent) => void,
): void {
  const { events } = telemetry;
  telemetry.addListener({
    onStateChanged: () => undefined,
    onEvents: () =>
      events.since(events.newestSequence - 1, 1).events.forEach((one) => onEvent(one)),
  });
}

/** A node whose store takes writes from entry 2 on. It begins no epoch, so each proposal is the test's. */
export function writableTestNode(options?: Parameters<typeof testNode>[0]): NodeAssembly {
  const node = testNode(options);
  const data = encodeCommand({ kind: "upgrade", level: BASE_LEVEL });
  node.store.apply({ index: 1, term: 1, kind: "command", data });
  node.proposer.beforeCommand = () => undefined;
  return node;
}
