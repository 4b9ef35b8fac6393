import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import type { NodeId, NodeStatus } from "@quorate/wire";
import { encodeCommand } from "../../../node/src/kv/commands/command-codec.ts";
import { LiveTraces } from "../../src/dash/live/live-traces.ts";
import { frameLines } from "../../src/dash/screens/frame.ts";
import { paintedWidthOf } from "../../src/dash/text/format.ts";
import { TracedCluster } from "../playback/traced-cluster.ts";
import { driven } from "./driven.ts";
import { addressOf, NOON, statusOf } from "./synthetic.ts";

/** A dashboard of five real cores on a simulated slow network, whose clocks are wrong. */
class LiveViewFixture {
  readonly real: TracedCluster;
  readonly traces = new LiveTraces(
    (address) => this.real.inspect(`n${address.at(-1)}`),
    () => this.real.nowMs,
  );
  readonly dash = driven({
    traces: this.traces,
    expireElectionTimer: (address) =>
      Promise.resolve(this.real.input(`n${address.at(-1)}`, (core) => core.expireTimer())),
  });

  constructor(seed: number) {
    this.real = new TracedCluster({ seed, size: 5, slowMs: 500, skewMs: 3_600_000 });
    this.real.nowMs = NOON;
  }

  /** n1 leads term 1, and its next heartbeat is due in a moment. */
  static async led(seed = 1): Promise<LiveViewFixture> {
    const watched = new LiveViewFixture(seed);
    await watched.pass(200);
    watched.timeOut("n1");
    await watched.pass(3000);
    return watched;
  }

  timeOut(id: NodeId): void {
    while (this.dash.press().selected?.id !== id) this.dash.press("tab");
    this.dash.press("o");
  }

  put(id: NodeId, value: string): void {
    this.real.write(
      id,
      encodeCommand({ kind: "put", key: Buffer.from("x"), value: Buffer.from(value) }),
    );
  }

  kill(id: NodeId): void {
    this.real.kill(id);
    this.dash.cluster.end(id, "refused", "connection refused");
  }

  async pass(ms: number) {
    const { real, dash, traces } = this;
    for (let left = ms; left > 0; left -= 250) {
      real.run(Math.min(left, 250));
      dash.cluster.atMs = real.nowMs;
      for (const id of real.running) dash.cluster.report([id], this.#statusOf(id));
      traces.poll(dash.cluster.state);
      await setImmediate();
    }
    const { scene, sentence, missingMessagesNotice } =
      dash.press().liveFrame ?? assert.fail("no live view");
    if (missingMessagesNotice !== null) throw new Error(missingMessagesNotice);
    const { messages, nodes } = scene;
    const labels = [...new Set(messages.map(({ label }) => label))];
    return { sentence, nodes, messages, labels, screen: dash.screen() };
  }

  #statusOf(id: NodeId): Partial<NodeStatus> {
    const { cluster } = this.real;
    const { peers, ...view } = cluster.view(id);
    const matchOf = (peer: NodeId) => ({
      matchIndex: peers.find((one) => one.id === peer)?.matchIndex ?? null,
    });
    return {
      ...view,
      origin: null,
      peers: statusOf(id, cluster.ids).peers.map((peer) => Object.assign(peer, matchOf(peer.id))),
      logTail: cluster.core(id).termRuns(100),
      messageDelayMs: 500,
      electionTimeoutMs: 6000,
      electionTimerMs: 10 * view.electionTimeoutTicks,
      electionTimerLeft:
        view.role === "leader" ? null : view.electionTicksLeft / view.electionTimeoutTicks,
    };
  }
}

test("live view: shows an election's timers, vote requests, replies and final tally in order", async () => {
  const watched = new LiveViewFixture(1);
  const waiting = await watched.pass(3000);
  const seconds = watched.real.running.map((id) =>
    Math.ceil(watched.real.cluster.view(id).electionTicksLeft / 100),
  );
  for (const left of seconds) assert.ok(waiting.screen.includes(`━ ${left}s `));
  watched.timeOut("n3");
  const asking = await watched.pass(300);
  assert.deepEqual(asking.labels, ["RequestVote"]);
  assert.match(asking.screen, /■□□ 1 vote, needs 3/u);
  assert.deepEqual((await watched.pass(500)).labels, ["vote granted"]);
  const won = await watched.pass(500);
  assert.match(won.screen, /5 votes: majority/u);
  assert.equal(
    won.sentence,
    "n3 times out and asks for votes in term 1; n1, n2, n4 and n5 vote for n3; n3 has a majority and is the leader.",
  );
});

test("live view: shows a write being replicated, committed and applied, step by step", async () => {
  const watched = await LiveViewFixture.led();
  watched.put("n1", "1");
  const steps = [];
  for (const ms of [300, 500, 500, 500]) {
    const { labels, nodes } = await watched.pass(ms);
    const copies = nodes.flatMap(
      ({ internals }) => internals?.log.find(({ commandText }) => commandText === "x=1") ?? [],
    );
    const cells = ["stored", "applied"].map(
      (wanted) => copies.filter(({ stage }) => stage === wanted).length,
    );
    steps.push([...labels, ...cells]);
  }
  assert.deepEqual(steps, [
    ["x=1", "AppendEntries x=1", 1, 0],
    ["x=1", "stored up to 2", 5, 0],
    ["reply ready", "commit x=1", 4, 1],
    ["reply ready", "ok", 0, 5],
  ]);
});

test("dashboard: an 80x24 terminal shows the Raft logs instead of the diagram during a write", async () => {
  const watched = new LiveViewFixture(1);
  let pictures = "";
  for (let frame = 0; frame < 28; frame++) {
    await watched.pass(500);
    const lines = frameLines(
      watched.dash.press(),
      { columns: 80, rows: 24 },
      { colours: "none", ascii: false },
    );
    pictures += /╭ n3|Logs/u.exec(lines.join())?.[0];
    if (frame === 0) watched.timeOut("n1");
    if (frame === 7) watched.put("n1", "1");
  }
  assert.match(pictures, /^(?:╭ n3){8}(?:Logs){12,}(?:╭ n3)+$/u);
});

test("live view: the tour's three exercises lead to a commit, a split vote and a refused candidate", async () => {
  const watched = await LiveViewFixture.led();
  watched.kill("n2");
  watched.put("n1", "1");
  assert.match(
    (await watched.pass(2000)).sentence,
    /n3, n4 and n5 hear of the commit and apply it/u,
  );
  watched.kill("n3");
  watched.timeOut("n4");
  await watched.pass(250);
  watched.timeOut("n5");
  assert.match((await watched.pass(1250)).sentence, /n1 votes for n4: a split vote/u);
  watched.timeOut("n4");
  await watched.pass(3000);
  watched.kill("n4");
  watched.kill("n5");
  watched.real.restart("n2");
  watched.timeOut("n2");
  assert.match(
    (await watched.pass(1250)).sentence,
    /old term; n1 refuses, and tells it of term 3/u,
  );
  watched.timeOut("n2");
  assert.match(
    (await watched.pass(1250)).sentence,
    /n1 refuses because its own log ends in a later/u,
  );
});

test("live view: after the leader is killed, the caption says that no leader sends heartbeats", async () => {
  const watched = await LiveViewFixture.led();
  watched.kill("n1");
  assert.match((await watched.pass(1000)).sentence, /^No leader sends heartbeats/u);
});

test("live view: a deposed leader's write is never shown as committed", async () => {
  const watched = await LiveViewFixture.led();
  watched.real.drops = ({ term }) => term === 1;
  watched.put("n1", "1");
  assert.match((await watched.pass(1500)).sentence, /knows of 1 of the 3 copies/u);
  watched.timeOut("n2");
  const { sentence, nodes } = await watched.pass(3000);
  assert.match(sentence, /^n1 drops entry 2 \(with x=1\): never committed/u);
  assert.doesNotMatch(JSON.stringify(nodes), /x=1/u);
});

test("live view: when a partition leaves two leaders, both are shown, and the old leader's write and read appear blocked", async () => {
  const watched = await LiveViewFixture.led();
  const { real } = watched;
  real.cluster.isolate("n1");
  watched.put("n1", "1");
  watched.timeOut("n2");
  const { sentence, nodes } = await watched.pass(1250);
  assert.deepEqual(
    nodes.slice(0, 2).map(({ role }) => role),
    ["deposedLeader", "leader"],
  );
  assert.match(sentence, /n1 has not heard of that term and still leads term 1/u);
  assert.match(
    (await watched.pass(1000)).sentence,
    /lacks x=1 of term 1.*never be committed.*n1 will/u,
  );
  real.cluster.read("n1");
  assert.match((await watched.pass(250)).sentence, /^n1 holds a read.* 1 of the 3 confirmations/u);
});

test("live view: a dropped reply is never drawn as delivered or counted towards the majority", async () => {
  const watched = await LiveViewFixture.led();
  watched.real.drops = ({ type }) => type === "AppendEntriesReply";
  watched.put("n1", "1");
  const replies = new Set<string>();
  for (let frame = 0; frame < 15; frame++) {
    const { messages, nodes } = await watched.pass(100);
    assert.equal(nodes[0]?.internals?.tally?.count, 1);
    for (const { label, progress } of messages.filter((one) => one.label.includes("stored"))) {
      assert.ok(progress < 1);
      replies.add(label);
    }
  }
  assert.deepEqual([...replies], ["stored up to 2", "not received: stored 2"]);
});

test("live view: a node whose trace cannot be read is drawn from its status, with a warning", async () => {
  const watched = await LiveViewFixture.led();
  watched.real.traces.delete("n1");
  watched.timeOut("n2");
  await assert.rejects(watched.pass(2500), /n1's messages are missing/u);
  const { role, term, internals } = watched.dash.press().liveFrame?.scene.nodes[0] ?? {};
  assert.deepEqual(
    [role, term, internals?.log.map((entry) => entry.term)],
    ["follower", 2, [1, 2]],
  );
});

test("live view: shows a client's read, but not a node's internal read", async () => {
  const watched = await LiveViewFixture.led();
  watched.real.cluster.readAnswered = () => undefined;
  const readAt = async (id: NodeId, isForClient: boolean): Promise<string> => {
    watched.real.input(id, (core) => core.readIndex(isForClient));
    const shown = [];
    for (let frame = 0; frame < 5; frame++) {
      const { labels, sentence } = await watched.pass(450);
      shown.push(...labels, sentence);
    }
    return shown.join();
  };
  for (const id of ["n1", "n2"]) assert.doesNotMatch(await readAt(id, false), /read|confirm|\?/u);
  assert.match(
    await readAt("n2", true),
    /ReadIndex.*still leader\?.*confirmed.*read at 1.*n2 can answer/u,
  );
});

test("live view: in random runs, every arrow matches a real message, and every screen fits the terminal", async () => {
  for (const seed of [2, 3]) {
    const watched = await LiveViewFixture.led(seed);
    const { real } = watched;
    for (let step = 0; step < 12; step++) {
      if (real.random.chance(0.2)) watched.timeOut(`n${1 + real.random.below(5)}`);
      else watched.put(real.leader ?? "n1", "你好\u001B[2J".repeat(real.random.below(4)));
      const sentBefore = real.sent.length;
      const { messages } = await watched.pass(750);
      for (const { from, to } of messages.filter((one) => one.from !== null && one.to !== null)) {
        assert.ok(real.sent.slice(sentBefore).some((one) => one.from === from && one.to === to));
      }
      const size = { columns: 60 + real.random.below(90), rows: 15 + real.random.below(35) };
      const lines = frameLines(watched.dash.press(), size, {
        colours: "none",
        ascii: step % 2 === 0,
      });
      assert.equal(lines.length, size.rows);
      for (const line of lines) {
        assert.ok(paintedWidthOf(line) <= size.columns && !line.includes("\u001B"), line);
      }
    }
  }
});

test("live view: without --slow, the dashboard requests no traces and draws no animation frames", () => {
  const asked: string[] = [];
  const traces = new LiveTraces(
    (address) => assert.fail(String(asked.push(address))),
    () => NOON,
  );
  const { dashboard, press } = driven({ traces });
  assert.match(press("o").ui.message?.text ?? "", /up --slow/u);
  dashboard.onChange(() => asked.push("a frame"));
  traces.poll(dashboard.cluster);
  dashboard.animate(100, traces.isPolling);
  assert.deepEqual([asked, press().liveFrame], [[], null]);
});

test("live view: pressing o expires the selected node's election timer", () => {
  const expired: string[] = [];
  const { cluster, press } = driven({
    expireElectionTimer: (address) => Promise.resolve(void expired.push(address)),
  });
  cluster.report(cluster.ids, { messageDelayMs: 500 });
  press("down", "o");
  assert.deepEqual(expired, [addressOf("n2")]);
});
