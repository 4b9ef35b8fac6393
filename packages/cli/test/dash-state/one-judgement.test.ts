import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";

import type { LinkFault, MemberRole, NodeStatus } from "@quorate/wire";
import { type ConnectionErrorKind, ConnectionError } from "@quorate/wire/net";
import * as fc from "fast-check";

import { IS_SAMPLE, sampled } from "@quorate/testkit/scale";
import { reportCluster } from "../../src/cluster/health/cluster-report.ts";
import { asLocalNode } from "../../src/commands/understand/dash.ts";
import { selectView } from "../../src/dash-state/select.ts";
import type { ClusterState } from "../../src/dash-state/cluster-state.ts";
import { emptyCluster, reduce } from "../../src/dash-state/store.ts";
import { openStreams } from "../../src/dash-state/stream.ts";
import type { LocalNodeReport } from "../../src/local-cluster/local-cluster.ts";
import { type KnownNode, observeNodes } from "../../src/cluster/observation/observe.ts";
import { reportFields } from "../../src/cluster/reports/status-table.ts";
import { addressOf, statusOf } from "../dash/synthetic.ts";
import { localNode } from "../local-cluster/stored-folders.ts";

const IDS = ["n1", "n2", "n3", "n4", "n5"];

/** What is at an address: a status, or how an attempt to reach it fails. */
type ProbeResult = NodeStatus | ConnectionError;

interface GeneratedCluster {
  readonly known: readonly KnownNode[];
  readonly there: ReadonlyMap<string, ProbeResult>;
}

const id = fc.constantFrom(...IDS);
const linkFault: fc.Arbitrary<LinkFault> = fc.record({
  peer: id,
  direction: fc.constantFrom("to" as const, "from" as const),
  dropRate: fc.constantFrom(1, 1, 0.2),
  delayMs: fc.constant(0),
});

/** Status fields that may report a problem with the node or its peers. */
const statusChanges = fc.record({
  role: fc.constantFrom("leader" as const, "follower" as const, "candidate" as const),
  currentTerm: fc.integer({ min: 7, max: 8 }),
  leaderId: fc.option(id),
  storageState: fc.constantFrom("ok" as const, "ok" as const, "full" as const, "stalled" as const),
  retired: fc.constantFrom(false, false, false, true),
  clusterId: fc.constantFrom("c1", "c1", "c1", "c2"),
  faults: fc.oneof(fc.constant([]), fc.array(linkFault, { maxLength: 4 })),
  refusedBy: fc.option(id, { freq: 5 }),
});

const nodeCondition = fc.oneof(
  { weight: 3, arbitrary: fc.constant("sound" as const) },
  { weight: 3, arbitrary: statusChanges },
  fc.constantFrom<ConnectionErrorKind[]>("refused", "silent", "timeout", "unresolved", "protocol"),
);

const plan = fc.record({
  size: fc.integer({ min: 1, max: 5 }),
  fates: fc.array(nodeCondition, { minLength: 5, maxLength: 5 }),
  roles: fc.array(fc.constantFrom<MemberRole[]>("voter", "voter", "voter", "learner", "leaving"), {
    minLength: 5,
    maxLength: 5,
  }),
  /** A member that is listed with another member's address. */
  wrongAddress: fc.option(fc.tuple(fc.nat(4), fc.nat(4)), { freq: 4 }),
  processes: fc.constantFrom("here", "elsewhere"),
  states: fc.array(fc.constantFrom("running", "running", "paused", "new", "lost", "other"), {
    minLength: 5,
    maxLength: 5,
  }),
});

type Plan = typeof plan extends fc.Arbitrary<infer Value> ? Value : never;

function membersOf({ size, roles, wrongAddress }: Plan): NodeStatus["members"] {
  return IDS.slice(0, size).map((member, at) => {
    const role = at === 0 ? "voter" : (roles[at] ?? "voter");
    const place = wrongAddress?.[0] === at ? (IDS[wrongAddress[1]] ?? member) : member;
    return { id: member, address: addressOf(place), role, voter: role === "voter" };
  });
}

const failure = (kind: ConnectionErrorKind, address: string): ConnectionError =>
  new ConnectionError(kind, address, { message: "no way" });

function probeResultAt(made: Plan, at: number): ProbeResult {
  const node = IDS[at] ?? "";
  const fated = made.fates[at] ?? "sound";
  const sound = statusOf(node, IDS.slice(0, made.size), { members: membersOf(made) });
  if (fated === "sound") return sound;
  if (typeof fated === "string") return failure(fated, addressOf(node));
  const { refusedBy, ...changes } = fated;
  const refusal = "its data is not what it was";
  const peers = sound.peers.map((peer) => (peer.id === refusedBy ? { ...peer, refusal } : peer));
  return { ...sound, ...changes, peers };
}

/** What this machine would know of the node's process. */
function localOf(made: Plan, at: number, there: ProbeResult): LocalNodeReport {
  const node = IDS[at] ?? "";
  const answers = !(there instanceof ConnectionError);
  const pid = answers ? there.pid : 1;
  const state = made.states[at];
  const isDown = !answers && there.kind === "refused" && state !== "new";
  const bootId = state === "new" ? null : state === "other" ? "another" : `boot-${node}`;
  const noted = { pid, startTime: "0", bootId, address: addressOf(node), softwareVersion: null };
  return localNode({
    id: node,
    address: addressOf(node),
    state: isDown ? "down" : state === "paused" ? "paused" : "running",
    pid: isDown ? null : pid,
    latestRun: { ...noted, startedAt: "", lastExit: null },
    dataLost: isDown && state === "lost",
  });
}

function buildCluster(made: Plan): GeneratedCluster {
  const ids = IDS.slice(0, made.size);
  const there = new Map(ids.map((node, at) => [addressOf(node), probeResultAt(made, at)]));
  const known = ids.map((node, at): KnownNode => {
    const address = addressOf(node);
    if (made.processes === "elsewhere") return { id: address, address, localProcess: null };
    const localProcess = localOf(made, at, there.get(address) ?? assert.fail());
    if (localProcess.state === "paused") there.set(address, failure("silent", address));
    return { id: node, address, localProcess };
  });
  return { known, there };
}

/** As `quorate status` does. */
async function statusSummary({ known, there }: GeneratedCluster) {
  const observations = await observeNodes(known, async (address) => {
    const found = there.get(address) ?? failure("refused", address);
    if (found instanceof ConnectionError) throw found;
    return await Promise.resolve(found);
  });
  const report = reportCluster(observations);
  const { health, leader, reasons } = reportFields(report);
  assert.equal(report.health === "healthy", report.reasons.length === 0);
  return { health, leader, reasons };
}

/** As the dashboard does, once each address was tried. */
async function dashboardSummary({ known, there }: GeneratedCluster) {
  let atMs = 1;
  let state: ClusterState = emptyCluster(0);
  const client: Parameters<typeof openStreams>[0] = {
    endpoints: [],
    status: () => assert.fail("every node is reached directly"),
    subscribe: (address, handlers) => {
      queueMicrotask(() => {
        const found = there.get(address) ?? failure("refused", address);
        if (found instanceof ConnectionError) handlers.onDisconnect(found);
        else handlers.onState(found);
      });
      return { endpoint: address, resume: null, cancel: () => undefined };
    },
  };
  const streams = openStreams(
    client,
    (input) => (state = reduce(state, input, (atMs += 1))),
    false,
  );
  const local = known.flatMap((node) =>
    node.localProcess === null ? [] : [asLocalNode(node.localProcess)],
  );
  state = reduce(state, { kind: "local", nodes: local }, atMs);
  for (const { address } of known) streams.follow(address, null);
  await nextTurn();
  streams.stop();
  const { health, report } = selectView(state, atMs);
  return { health, leader: report.leader?.id ?? null, reasons: report.reasons };
}

test("status and the dashboard report the same health, leader and reasons for random clusters", async () => {
  const seen = new Set<unknown>();
  await fc.assert(
    fc.property(plan, async (made) => {
      const cluster = buildCluster(made);
      const status = await statusSummary(cluster);
      assert.deepEqual(await dashboardSummary(cluster), status);
      seen.add(status.health);
    }),
    { seed: 7, numRuns: sampled(1_000) },
  );
  if (IS_SAMPLE) return;
  assert.deepEqual(seen.size, 5, "every kind of health was met");
});

const blamed = (node: string): string =>
  `the state of ${node} differs from the majority's: quorate member replace ${node}`;
const undecided = (sides: string): string =>
  `the states differ (${sides}), and no majority shows which is right`;
const ALARM = { differsFrom: "n2" };
const [A, B, C] = [{ stateHash: "a" }, { stateHash: "b" }, { stateHash: "c" }];

/**
 * Each row has a title, the status fields of n1, n2 (the leader), … (null if the node is down), and
 * the expected reasons about the store.
 */
const STORES: readonly (readonly [string, (Partial<NodeStatus> | null)[], string[]])[] = [
  ["a follower whose state diverged is named", [{}, {}, ALARM], [blamed("n3")]],
  ["a leader whose state diverged is named", [ALARM, {}, ALARM], [blamed("n2")]],
  [
    "a diverged leader is named even while a member is down",
    [ALARM, {}, ALARM, ALARM, null],
    [blamed("n2")],
  ],
  [
    "no node is blamed if the only two running nodes have different states",
    [ALARM, {}, null],
    [undecided("n2 versus n1")],
  ],
  [
    "no node is blamed if all three nodes have different states",
    [{ ...A, ...ALARM }, B, { ...C, ...ALARM }],
    [undecided("n1 versus n2 versus n3")],
  ],
  [
    "a diverged member is named even while it is down",
    [null, A, { ...A, differsFrom: "n1" }],
    [blamed("n1")],
  ],
  [
    "old divergence alarms are ignored once all state hashes match",
    [{ ...A, ...ALARM }, A, { ...A, ...ALARM }],
    [],
  ],
  ["a divergence alarm about a removed member is ignored", [{ differsFrom: "n5" }, {}, {}], []],
  ["differing state hashes are reported even without an alarm", [A, B, A], [blamed("n2")]],
  [
    "state hashes from different indexes or versions are not compared",
    [A, { ...B, lastApplied: 9 }, { ...C, softwareVersion: "9.0.0" }],
    [],
  ],
  [
    "application hashes with different hash versions are not compared",
    [
      { ...A, applicationHash: "a" },
      { ...A, applicationHash: "1:b" },
      { ...A, applicationHash: "2:c" },
    ],
    [],
  ],
  [
    "differing application hashes of the same hash version are reported",
    ["1:a", "1:a", "1:b"].map((applicationHash) => ({ stateHash: "a", applicationHash })),
    [
      "the state of n3 differs from the majority's. If a new version of the application hashes differently, change its hashVersion. Otherwise: quorate member replace n3",
    ],
  ],
  [
    "a member with another hash version does not break a tie between states",
    [
      { ...A, applicationHash: "1:a" },
      { ...A, applicationHash: "b" },
      { ...A, ...ALARM, applicationHash: "a" },
    ],
    [undecided("n2 versus n3")],
  ],
  [
    "alarms about a member that has since changed its hash version are ignored",
    [
      { ...A, ...ALARM, applicationHash: "a" },
      { ...A, applicationHash: "1:b" },
      { ...A, ...ALARM, applicationHash: "a" },
    ],
    [],
  ],
  [
    "a skipped application hash does not count as divergence",
    [
      { ...A, applicationHash: "a" },
      { ...A, skippedHashVersion: 0 },
      { ...A, applicationHash: "a" },
    ],
    [],
  ],
  [
    "a divergence alarm is reported even if the application hash was skipped",
    [
      { ...A, skippedHashVersion: 0 },
      { ...A, applicationHash: "a" },
      { ...A, ...ALARM, skippedHashVersion: 0 },
    ],
    [blamed("n3")],
  ],
  ["a store that is 79% full causes no warning", [{}, { storeBytes: 79 }, {}], []],
  [
    "a store that is 80% full causes a warning",
    [{}, { storeBytes: 80 }, {}],
    [
      "the store is 80 % full; puts will be rejected at 100 %: delete keys, or raise the memory limit, and --store-max-bytes if it is set",
    ],
  ],
  [
    "a full store is reported as rejecting puts",
    [{}, { storeBytes: 100 }, {}],
    [
      "the store is 100 % full; puts are rejected: delete keys, or raise the memory limit, and --store-max-bytes if it is set",
    ],
  ],
];

for (const [title, nodes, expected] of STORES) {
  test(`status and the dashboard: ${title}`, async () => {
    const ids = IDS.slice(0, nodes.length);
    const known = ids.map((node) => ({ id: node, address: addressOf(node), localProcess: null }));
    const there = new Map<string, ProbeResult>();
    for (const [at, node] of ids.entries()) {
      const told = nodes[at] ?? null;
      if (told === null) continue;
      there.set(addressOf(node), statusOf(node, ids, { storeMaxBytes: 100, ...told }));
    }
    const shown = await dashboardSummary({ known, there });
    assert.deepEqual(
      shown.reasons.filter((reason) => !reason.includes("is down")),
      expected,
    );
    assert.deepEqual(await statusSummary({ known, there }), shown);
  });
}
