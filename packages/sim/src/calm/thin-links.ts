import { QuorateClient } from "@quorate/client/lib";
import type { SeededRandom } from "@quorate/wire/random";
import type { SimulationPlan, BandwidthLimits } from "../campaign/simulation-plan.ts";
import { encodeCommand } from "@quorate/node/internal/kv/commands/command-codec";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import type { SimCluster } from "../machine/sim-cluster.ts";
import type { SimNode } from "../machine/sim-node.ts";
import { SimProcess } from "../machine/sim-process.ts";
import { simAddress } from "../network/sim-fabric.ts";
import { SimStack } from "../network/sim-stack.ts";
import type { SimStreams } from "../network/sim-streams.ts";

const CLIENT_HOST = "bulk";
const VALUE_SIZES = [[1_000_000], [300_000, 300_000, 300_000], [1_000_000, 100_000, 1_000_000]];
const COMPACTION_ROUNDS_MAX = 12;
const BULK_TRANSFER_LIMIT_US = 120_000_000;
const LEADER_TRANSFER_LIMIT_US = 10_000_000;
/**
 * The longest link delay that counts as a local network. With a longer delay, TCP needs more than
 * an election timeout to recover from a lost packet.
 */
const LAN_DELAY_MAX_US = 1_000;
/**
 * Time limit for a linearizable read. It allows for two heartbeat round trips with little queueing:
 * a read must not wait for bulk data.
 */
const READ_LIMIT_US = 800_000;
/** How long the leader's packets are dropped to simulate a congested router. */
const STALL_US = 400_000;
/** The bytes that the leader sends before its packets start to be dropped. */
const STALL_AFTER_BYTES = 200_000;
/**
 * How long to wait before the checks, so that requests left over from the simulation's earlier
 * fault injection phase have timed out.
 */
const SETTLE_US = 6_000_000;

/** A sender's traffic may be this many times its payload, to allow for frame headers and pings. */
const OVERHEAD_FACTOR = 1.05;
/** Additional traffic allowed for heartbeats and status messages. */
const BACKGROUND_BYTES_PER_SECOND = 25_000;

/** Applies the plan's bandwidth limits, for the whole run. */
export function limitLinks(cluster: SimCluster, plan: SimulationPlan, random: SeededRandom): void {
  const { streams, nodes } = cluster;
  if (plan.bandwidthLimits === null || streams === null) return;
  const { scope, ...limit } = plan.bandwidthLimits;
  const ids = scope === "oneNode" ? [random.pick(nodes).id] : nodes.map(({ id }) => id);
  for (const host of scope === "client" ? [CLIENT_HOST] : ids) {
    streams.links.limit(host, {
      ...(scope === "downlinks" ? {} : { up: limit }),
      ...(scope === "uplinks" ? {} : { down: limit }),
    });
  }
}

/**
 * Checks bulk transfers over thin (low-bandwidth) links in a healthy cluster. It puts, gets and
 * watches large values, and lets a follower that was down catch up from a snapshot. No value or
 * snapshot may be sent to the same receiver twice. The leader must keep its term until it is asked
 * to transfer leadership.
 */
export async function checkLowBandwidthLinks(
  cluster: SimCluster,
  { scope, delayUs }: BandwidthLimits,
  random: SeededRandom,
): Promise<void> {
  await cluster.runUntil(() => false, SETTLE_US);
  const { streams } = cluster;
  const leader = cluster.leader();
  requireInvariant(streams !== null && leader !== null, "Liveness", () => "there is no leader");
  const followers = followersOf(cluster, leader);
  const transfers = new BulkTransferChecker(cluster, streams, leader);
  const client = createClient(cluster, streams, leader, random);
  const values = random.pick(VALUE_SIZES).map((size, at) => Buffer.alloc(size, `${at}`));
  const totalValueBytes = values.reduce((sum, { length }) => sum + length, 0);
  const putAll = (): Promise<unknown> =>
    Promise.all(values.map((value, at) => client.put(`large/${at}`, value)));
  const expectedPutBytes = { client: totalValueBytes, leader: totalValueBytes * followers.length };

  const downFollower = followers.length < 2 ? null : random.pick(followers);
  const lastIndexAtCrash = downFollower?.view()?.lastLogIndex ?? 0;
  if (downFollower !== null) cluster.crash(downFollower);
  if (scope === "all" && delayUs > LAN_DELAY_MAX_US) transfers.stallLeaderOnce();
  await transfers.check("puts", expectedPutBytes, putAll);
  await transfers.check("gets", { client: 0, leader: totalValueBytes }, () =>
    Promise.all(values.map((_, at) => client.get(`large/${at}`))),
  );
  if (downFollower !== null) {
    const isCompacted = (): boolean => (leader.view()?.firstLogIndex ?? 0) > lastIndexAtCrash + 1;
    for (let round = 0; round < COMPACTION_ROUNDS_MAX && !isCompacted(); round++) {
      await transfers.check("more puts", expectedPutBytes, putAll);
    }
    if (isCompacted()) cluster.coverage.add("snapshotsOverThinLinks");
    // Wait, because the leader reports a new snapshot's size a little after it compacts its log.
    await cluster.runUntil(() => false, READ_LIMIT_US);
    const missedBytes = leader.snapshotBytes() + leader.appliedBytesSinceSnapshot();
    cluster.start(downFollower);
    await transfers.check("catching up", { client: 0, leader: missedBytes }, () =>
      Promise.resolve(),
    );
  }
  const expectedWatchBytes = {
    ...expectedPutBytes,
    leader: expectedPutBytes.leader + totalValueBytes,
  };
  await transfers.check("watched puts", expectedWatchBytes, async () => {
    const { revision } = await client.put("small", "");
    const stopReading = keepReading(cluster, leader);
    await Promise.all([receiveEvents(client, revision + 1, values.length), putAll()]);
    stopReading();
  });
  await transferLeadershipAfterLargeEntry(cluster, leader, random);
}

/**
 * Issues linearizable reads at the leader, one at a time, until the returned function is called.
 * The heartbeats that confirm a read must not queue behind large log entries.
 */
function keepReading(cluster: SimCluster, leader: SimNode): () => void {
  const { scheduler } = cluster;
  let isActive = true;
  const read = (): void => {
    const startUs = scheduler.nowUs;
    leader.read(Buffer.from("small"), () => {
      const tookUs = scheduler.nowUs - startUs;
      requireInvariant(
        tookUs <= READ_LIMIT_US,
        "Liveness",
        () => `a read waited ${Math.round(tookUs / 1000)} ms behind bulk data`,
      );
      if (isActive) scheduler.schedule(100_000, read);
    });
  };
  read();
  return () => {
    isActive = false;
  };
}

/**
 * Checks that a leadership transfer succeeds even if the target needs several election timeouts to
 * receive the last entry.
 */
async function transferLeadershipAfterLargeEntry(
  cluster: SimCluster,
  leader: SimNode,
  random: SeededRandom,
): Promise<void> {
  const voters = leader.view()?.configuration.voters ?? [];
  const targets = followersOf(cluster, leader).filter(
    ({ id, isRunning }) => isRunning && voters.includes(id),
  );
  if (targets.length === 0) return;
  const target = random.pick(targets);
  const value = Buffer.alloc(300_000, "-");
  leader.propose(encodeCommand({ kind: "put", key: Buffer.from("last"), value }), () => undefined);
  leader.transferLeadership(target.id, () => undefined);
  requireInvariant(
    await cluster.runUntil(() => cluster.leader() === target, LEADER_TRANSFER_LIMIT_US),
    "Liveness",
    () =>
      `${leader.id} was asked to transfer leadership on thin links, but ${target.id} does not ` +
      "lead",
  );
}

/** Checks a series of bulk data transfers, during which the leader must not change. */
class BulkTransferChecker {
  readonly #cluster: SimCluster;
  readonly #streams: SimStreams;
  readonly #leader: SimNode;
  readonly #term: number;

  constructor(cluster: SimCluster, streams: SimStreams, leader: SimNode) {
    this.#cluster = cluster;
    this.#streams = streams;
    this.#leader = leader;
    this.#term = leader.view()?.currentTerm ?? 0;
  }

  /**
   * Drops the leader's packets for a while during the next replication, like a congested router.
   */
  stallLeaderOnce(): void {
    const cluster = this.#cluster;
    const leader = this.#leader;
    const { links } = this.#streams;
    const stallAtBytes = links.sentBytes(leader.id) + STALL_AFTER_BYTES;
    const poll = (): void => {
      if (links.sentBytes(leader.id) < stallAtBytes) {
        cluster.scheduler.schedule(10_000, poll);
        return;
      }
      cluster.block([leader], cluster.nodes);
      cluster.scheduler.schedule(STALL_US, () => cluster.unblock([leader], cluster.nodes));
    };
    poll();
  }

  /**
   * Runs until `runTransfer` is done and all running members have caught up. `payload` is the
   * number of bytes that each sender has to send.
   */
  async check(
    stepName: string,
    payload: { readonly client: number; readonly leader: number },
    runTransfer: () => Promise<unknown>,
  ): Promise<void> {
    const { scheduler, trace, promiseLoop } = this.#cluster;
    const { links } = this.#streams;
    const senders = [
      { host: CLIENT_HOST, bytes: payload.client },
      { host: this.#leader.id, bytes: payload.leader },
    ].map(({ host, bytes }) => ({ host, bytes, before: links.sentBytes(host) }));
    const startUs = scheduler.nowUs;
    trace.record("bulk", CLIENT_HOST, stepName);
    let isDone = false;
    runTransfer().then(
      () => (isDone = true),
      (error: unknown) => promiseLoop.fail(error),
    );
    const isDoneAndReplicated = (): boolean => {
      this.#requireSameLeader(stepName);
      return isDone && this.#haveCaughtUp();
    };
    const isInTime = await this.#cluster.runUntil(isDoneAndReplicated, BULK_TRANSFER_LIMIT_US);
    requireInvariant(isInTime, "Liveness", () => `${stepName}: not done over thin links`);
    const backgroundBytes = (BACKGROUND_BYTES_PER_SECOND * (scheduler.nowUs - startUs)) / 1e6;
    for (const { host, bytes, before } of senders) {
      const sent = links.sentBytes(host) - before;
      requireInvariant(
        sent <= OVERHEAD_FACTOR * bytes + backgroundBytes + BACKGROUND_BYTES_PER_SECOND,
        "Sent Once",
        () => `${stepName}: ${host} sent ${sent} bytes for a payload of ${bytes}`,
      );
    }
  }

  #requireSameLeader(stepName: string): void {
    const view = this.#leader.view();
    requireInvariant(
      view?.role === "leader" && view.currentTerm === this.#term,
      "No Disruption",
      () =>
        `${stepName}: ${this.#leader.id} lost its leadership of term ${this.#term} on thin links`,
    );
  }

  #haveCaughtUp(): boolean {
    const leaderLastIndex = this.#leader.view()?.lastLogIndex;
    const running = followersOf(this.#cluster, this.#leader).filter((node) => node.isRunning);
    return (
      !this.#leader.isTakingSnapshot &&
      running.every((node) => node.view()?.lastApplied === leaderLastIndex)
    );
  }
}

function followersOf(cluster: SimCluster, leader: SimNode): SimNode[] {
  const peers = leader.view()?.peers ?? [];
  return cluster.nodes.filter((node) => peers.some(({ id }) => id === node.id));
}

function createClient(
  cluster: SimCluster,
  streams: SimStreams,
  leader: SimNode,
  random: SeededRandom,
): QuorateClient {
  const process = new SimProcess(cluster.scheduler, 1, () => undefined);
  return new QuorateClient(
    {
      endpoints: [simAddress(leader.id)],
      timeoutMs: BULK_TRANSFER_LIMIT_US / 1000,
      clientName: CLIENT_HOST,
    },
    {
      stack: new SimStack(streams, CLIENT_HOST, process),
      random: () => random.below(2 ** 32) / 2 ** 32,
      newBootId: () => CLIENT_HOST,
    },
  );
}

async function receiveEvents(
  client: QuorateClient,
  startRevision: number,
  count: number,
): Promise<void> {
  let received = 0;
  for await (const { events } of client.watch({ prefix: "large/" }, { startRevision })) {
    received += events.length;
    if (received >= count) return;
  }
}
