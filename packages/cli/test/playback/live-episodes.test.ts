import assert from "node:assert/strict";
import { test } from "node:test";
import type { NodeId, TracePage } from "@quorate/wire";
import { RequestError } from "@quorate/client/lib";
import { FROM_ELECTION } from "@quorate/wire/trace";
import {
  cutsBetween,
  type LinkCut,
  linkFaultsForNode,
} from "../../src/cluster/health/link-cuts.ts";
import { episodeScene } from "../../src/dash/slow-motion/episode-scene.ts";
import type { Episode } from "../../src/playback/episode.ts";
import { LiveEpisodes } from "../../src/dash/slow-motion/live-episodes.ts";
import { addressOf, statusOf, SyntheticCluster } from "../dash/synthetic.ts";
import { TracedCluster } from "./traced-cluster.ts";

/** A dashboard's state and its episodes, on simulated nodes. */
class EpisodesFixture {
  readonly real: TracedCluster;
  readonly dash: SyntheticCluster;
  readonly episodes: LiveEpisodes;
  reads = 0;
  cuts: readonly LinkCut[] = [];
  /** The simulated time that a node needs to return a page. */
  replyMs = 0;
  /** Running nodes that the dashboard has not reconnected to. */
  unseen: readonly NodeId[] = [];
  /** Replaces a node's reply. */
  intercept: (id: NodeId) => TracePage | undefined = () => undefined;

  constructor(real: TracedCluster) {
    this.real = real;
    this.dash = new SyntheticCluster(real.cluster.ids, real.nowMs);
    this.episodes = new LiveEpisodes({
      readPage: async (address, after, timeoutMs) => {
        await Promise.resolve();
        if (!(this.replyMs < timeoutMs)) {
          throw new RequestError("timeout", "notApplied", { message: "no reply" });
        }
        this.reads += 1;
        const id = `n${address.slice(-1)}`;
        const trace = real.traces.get(id) ?? assert.fail(id);
        return this.intercept(id) ?? trace.readPage(after?.bootId ?? null, after?.position ?? 0);
      },
      cluster: () => this.dash.state,
      nowMs: () => real.nowMs,
    });
    this.#report();
  }

  /** Time passes; with `isBusy`, under a load of writes. */
  async run(ms: number, isBusy = false): Promise<void> {
    for (let passed = 0; passed < ms; passed += 20) {
      const { leader } = this.real;
      if (isBusy && leader !== undefined) this.real.write(leader);
      this.real.run(20);
      this.#report();
      this.episodes.onClusterChange();
      await new Promise(setImmediate);
    }
  }

  async find(kind: Episode["kind"], atMs = this.real.nowMs): Promise<Episode> {
    const found = await this.episodes.find(kind, atMs);
    return typeof found === "string" ? assert.fail(found) : found;
  }

  #report(): void {
    const { cluster, nowMs } = this.real;
    this.dash.atMs = nowMs;
    for (const id of cluster.ids) {
      if (!cluster.isUp(id) || this.unseen.includes(id)) {
        this.dash.end(id, "refused", "connection refused");
        continue;
      }
      const { role, currentTerm, leaderId, lastLogIndex, commitIndex } = cluster.view(id);
      const status = statusOf(id, cluster.ids, {
        lastLogIndex,
        commitIndex,
        role,
        currentTerm,
        leaderId,
        faults: linkFaultsForNode(id, this.cuts),
      });
      this.dash.input({ kind: "link", address: addressOf(id), report: { kind: "state", status } });
    }
  }
}

test("the dashboard fetches traces when an election happens, and not while the leader is stable", async () => {
  const real = new TracedCluster({ seed: 1, size: 5, skewMs: 60_000 });
  const first = real.settle();
  const watched = new EpisodesFixture(real);
  await watched.run(400, true);
  assert.equal(watched.reads, 0);
  real.kill(first);
  await watched.run(500);
  const { reads } = watched;
  const second = real.leader ?? assert.fail("no leader");
  const betweenMs = real.nowMs;
  await watched.run(1200, true);
  assert.equal(watched.reads, reads);
  real.kill(second);
  await watched.run(500);
  const earlier = await watched.find("election", betweenMs);
  assert.match(earlier.title, new RegExp(`^${second} wins`, "u"));
  assert.ok(earlier.steps.some(({ nodeId }) => nodeId === second));
  assert.deepEqual(earlier.gaps, [
    {
      nodeId: first,
      text: `${first}'s trace is missing: the node was down when the traces were read.`,
    },
  ]);
  assert.match((await watched.find("election")).title, new RegExp(`^${real.leader} wins`, "u"));
});

test("election replay: a dead leader is shown as 'down' at first, and as 'killed' once the dashboard learns of the kill", async () => {
  const real = new TracedCluster({ seed: 1, size: 5 });
  const leader = real.settle();
  const watched = new EpisodesFixture(real);
  await watched.run(200, true);
  await watched.run(100);
  const { currentTerm, lastLogIndex } = real.cluster.view(leader);
  const drawn = async (id: NodeId): Promise<unknown[]> => {
    const { nodes } = episodeScene(await watched.find("election"), 0, 0);
    const { role, term, lastIndex } = nodes.find((node) => node.id === id) ?? assert.fail(id);
    return [role, term, lastIndex];
  };
  const noteKill = (id: NodeId): void => {
    const killed = { id, address: addressOf(id), pid: null, killedAtMs: real.nowMs };
    watched.dash.input({ kind: "local", nodes: [{ ...killed, state: "stopped" }] });
  };
  real.kill(leader);
  await watched.run(500);
  assert.deepEqual(await drawn(leader), ["down", currentTerm, lastLogIndex]);
  noteKill(leader);
  await watched.run(20);
  assert.deepEqual(await drawn(leader), ["killed", currentTerm, lastLogIndex]);

  const later = real.running.find((id) => id !== real.leader) ?? assert.fail("no follower");
  real.kill(later);
  noteKill(later);
  real.restart(leader);
  await watched.run(2000);
  assert.deepEqual(await drawn(leader), ["killed", currentTerm, lastLogIndex]);
  assert.deepEqual(await drawn(later), ["follower", currentTerm, lastLogIndex]);
});

test("dashboard: can still replay the last election after hundreds of writes have filled the nodes' trace buffers", async () => {
  const real = new TracedCluster({ seed: 2, size: 3, segmentCells: 3000 });
  real.kill(real.settle());
  const leader = real.settle();
  for (let writes = 0; writes < 400; writes += 1) {
    real.write(leader);
    real.run(5);
  }
  real.run(50);
  assert.deepEqual(
    real.read().records.flatMap(({ electionEvents }) => electionEvents),
    [],
  );
  const trace = real.traces.get(leader) ?? assert.fail(leader);
  const pages = [trace.readPage(FROM_ELECTION.bootId, 0)];
  for (let page = pages[0]; page?.hasMore === true && pages.length < 20; page = pages.at(-1)) {
    pages.push(trace.readPage(page.bootId, page.position));
  }
  assert.ok(pages.length <= 6, "at most two segments are kept beside the four of the ring");
  assert.equal(pages.filter(({ isFresh }) => isFresh).length, 2, "the reader is told of the gap");
  const watched = new EpisodesFixture(real);
  const election = await watched.find("election");
  assert.match(election.steps[0]?.sentence ?? "", /loses its connection/u);
  assert.equal(election.gaps.length, 1);
  const { lastLogIndex, currentTerm } = real.cluster.view(leader);
  assert.equal(
    (await watched.find("write")).title,
    `A write: entry ${lastLogIndex} of term ${currentTerm}`,
  );
});

test("election replay: shows the unfinished election when there is no quorum", async () => {
  const real = new TracedCluster({ seed: 3, size: 3 });
  const leader = real.settle();
  const watched = new EpisodesFixture(real);
  real.kill(real.running.find((id) => id !== leader) ?? "");
  real.kill(leader);
  await watched.run(300);
  const { title, gaps } = await watched.find("election");
  assert.equal(title, "An election without a winner so far");
  assert.equal(gaps.length, 2);
});

test("dashboard: explains why it could not fetch a node's trace", async () => {
  const real = new TracedCluster({ seed: 4, size: 3 });
  const leader = real.settle();
  const [refusing = "", balanced = ""] = real.running.filter((id) => id !== leader);
  const watched = new EpisodesFixture(real);
  watched.intercept = (id) => {
    if (id !== refusing) return real.traces.get(leader)?.readPage(null, 0);
    throw new RequestError("invalid", "notApplied", { message: "this node keeps no trace" });
  };
  assert.deepEqual(
    (await watched.find("election")).gaps.map(({ text }) => text),
    [
      `${refusing}'s trace is missing: this node keeps no trace.`,
      `${balanced}'s trace is missing: the node cannot be reached directly from here.`,
    ],
  );
  assert.equal(
    await watched.episodes.find("write", real.nowMs),
    "The nodes' traces do not show a write: they hold only the recent past.",
  );
});

test("the dashboard fetches a node's missing election trace once that node connects", async () => {
  const real = new TracedCluster({ seed: 5, size: 3 });
  const first = real.settle();
  const [next = "", late = ""] = real.running.filter((id) => id !== first);
  const watched = new EpisodesFixture(real);
  watched.unseen = [late];
  real.input(first, (core) => core.transferLeadership(next));
  await watched.run(500);
  assert.equal((await watched.find("election")).gaps.length, 1);
  watched.unseen = [];
  await watched.run(20);
  assert.deepEqual((await watched.find("election")).gaps, []);
});

test("the dashboard discards captured elections when the cluster is rebuilt", async () => {
  const real = new TracedCluster({ seed: 6, size: 3 });
  const watched = new EpisodesFixture(real);
  await watched.run(600);
  real.kill(real.settle());
  await watched.run(1500);
  assert.match((await watched.find("election")).title, /wins term 2/u);
  const fresh = new TracedCluster({ seed: 7, size: 3 });
  fresh.nowMs = real.nowMs;
  const leader = fresh.settle();
  real.nowMs = fresh.nowMs;
  watched.dash.atMs = fresh.nowMs;
  for (const [id, trace] of fresh.traces) {
    real.traces.set(id, trace);
    watched.dash.end(id, "refused", "connection refused");
  }
  for (const id of fresh.running) {
    const { role, currentTerm, leaderId } = fresh.cluster.view(id);
    watched.dash.report([id], { role, currentTerm, leaderId, incarnation: "new", bootId: "new" });
  }
  assert.equal((await watched.find("election")).title, `${leader} wins term 1`);
});

test("election replay: shows when the election was won, not when the preceding outage began", async () => {
  const real = new TracedCluster({ seed: 8, size: 3 });
  real.settle();
  const watched = new EpisodesFixture(real);
  for (const id of real.running) real.kill(id);
  await watched.run(4000);
  const restartMs = real.nowMs;
  for (const id of real.cluster.ids) real.restart(id);
  await watched.run(1000);
  const { wonAtMs = 0 } = await watched.find("election");
  assert.ok(wonAtMs > restartMs && wonAtMs < real.nowMs);
});

test("dashboard: fetches an election's traces again if they lack the new leader's first commit", async () => {
  const real = new TracedCluster({ seed: 9, size: 3 });
  const first = real.settle();
  const watched = new EpisodesFixture(real);
  real.drops = (message) => message.type === "AppendEntries" && message.entries.length > 0;
  real.kill(first);
  await watched.run(500);
  assert.ok(watched.reads > 0);
  real.drops = () => false;
  await watched.run(200);
  const { title, steps } = await watched.find("election");
  assert.match(title, /wins term 2/u);
  assert.ok(steps.some(({ sentence }) => sentence.includes("commits entry")));
  const { reads } = watched;
  await watched.find("election");
  assert.equal(watched.reads, reads);
});

test("a trace request does not time out when a busy node takes four seconds to reply", async () => {
  const real = new TracedCluster({ seed: 4, size: 3 });
  real.settle();
  const watched = new EpisodesFixture(real);
  watched.replyMs = 4000;
  assert.deepEqual((await watched.find("election")).gaps, []);
});

test("election replay: a caption says that the election timer was shortened after the leader died", async () => {
  const real = new TracedCluster({ seed: 3, size: 3 });
  const leader = real.settle();
  const watched = new EpisodesFixture(real);
  real.drops = ({ type }) => type === "PreVote";
  real.kill(leader);
  await watched.run(40);
  const text = (await watched.find("election")).steps.map(({ sentence }) => sentence).join("\n");
  assert.match(text, /too few pre-votes when its shortened timer expires/u);
  assert.doesNotMatch(text, /its timer expires/u);
});

test("election replay: blames a lost message on a partition only if the dashboard saw that partition", async () => {
  const real = new TracedCluster({ seed: 3, size: 3 });
  const leader = real.settle();
  const watched = new EpisodesFixture(real);
  await watched.run(40);
  real.cluster.isolate(leader);
  watched.cuts = cutsBetween([[leader], real.running.filter((id) => id !== leader)]);
  await watched.run(2000);
  assert.match(JSON.stringify(await watched.find("election")), /that link is reported as cut/u);
  assert.doesNotMatch(JSON.stringify(await new EpisodesFixture(real).find("election")), /as cut/u);
});
