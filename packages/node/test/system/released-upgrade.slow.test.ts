import assert from "node:assert/strict";
import { test } from "node:test";
import { type PutReply, VALUE_MAX_BYTES } from "@quorate/wire";
import type { Watch } from "@quorate/client/lib";
import { op, QuorateClient, RequestError } from "@quorate/client/lib";
import type { Daemon } from "@quorate/testkit/daemon";
import { Daemons } from "@quorate/testkit/daemons";
import { eventually, until } from "@quorate/testkit/eventually";
import { QUORATED } from "@quorate/testkit/quorated";
import {
  releasedLibrary,
  releasedPrograms,
  testWithRelease,
} from "@quorate/testkit/released-programs";
import { pause } from "@quorate/testkit/real-time";
import { unconditional, filled, MIB, put } from "../limits/operations.ts";
import { DirectSender } from "./twice-sender.ts";

const RELEASED = releasedPrograms();
const skip = typeof RELEASED === "string" ? RELEASED : false;
const { quorated: FIRST = "" } = typeof RELEASED === "string" ? {} : RELEASED;

const FLAGS = ["--snapshot-log-bytes=4096", "--trailing-entries=10"];
/** Enough to notice what is lost, without taking a core from the nodes. */
const WRITE_EVERY_MS = 5;
const VALUE = "v".repeat(100);

test(
  "a cluster of the first release is upgraded one node at a time, and keeps serving",
  { skip },
  async (t) => {
    const cluster = await Daemons.start(t, { size: 3, program: FIRST, flags: FLAGS });
    await using client = new QuorateClient({ endpoints: cluster.endpoints, timeoutMs: 30_000 });
    using session = new Session(cluster);
    const { index: sessionIndex } = await session.write();
    const writer = new Writer(client);
    for (const node of cluster.nodes) {
      if (node === cluster.nodes.at(-1)) {
        await catchUpBySnapshot(cluster, node, FIRST);
        await writer.pausedFor(() => requireOneHash(cluster));
      }
      const before = await cluster.status(await cluster.waitForLeader());
      assert.equal(before.configurationIndex, 0, "a release that cannot read an origin gets none");
      assert.equal(await refusalOfTransaction(client), "notUpgraded");
      await eventually(
        `${node.id} to have the session in a snapshot and in the log behind it`,
        async () => {
          const { index } = await session.write();
          const { snapshotIndex, lastLogIndex, sessions } = await cluster.status(node);
          const isBehind = snapshotIndex < index && index <= lastLogIndex;
          return sessions > 0 && snapshotIndex >= sessionIndex && isBehind ? true : null;
        },
        undefined,
        100,
      );
      await node.terminate("SIGTERM");
      node.launch({ program: QUORATED });
      await appliesNewWrites(cluster, node);
      // Snapshots and hashes are those of the first release as long as it has a member.
      await writer.pausedFor(() => requireOneHash(cluster));
    }
    await client.txn({ success: [op.put("new", "1")] });
    await session.repeatAll();
    await session.write();
    assert.equal((await client.get(Session.KEY)).found?.version, session.count);

    const back = cluster.node("n1");
    await appliesNewWrites(cluster, back);
    await back.terminate("SIGTERM");
    back.launch({ program: FIRST, mayExit: true });
    await back.waitForExit();
    assert.match(back.outputTail, /has format 12.*reads up to 2/u);
    back.launch({ program: QUORATED });
    await writer.stop();
    await requireOneHash(cluster);
    const { kvs } = await client.list({ prefix: "written " });
    assert.equal(kvs.length, writer.count);
    assert.ok(kvs.every((record) => record.version === 1 && record.text() === VALUE));
  },
);

testWithRelease(
  "179b542",
  "a rolling upgrade keeps serving and reaches the newest store level, after which the old release cannot start",
  async (t, programs) => {
    const { quorated: old } = programs;
    const cluster = await Daemons.start(t, { size: 3, program: old, flags: FLAGS });
    const options = { endpoints: cluster.endpoints, timeoutMs: 30_000 };
    await using released = new (await releasedLibrary(programs)).QuorateClient(options);
    await using today = new QuorateClient(options);
    const lease = await released.grantLease(600_000);
    const { revision } = await released.put("leased", "1", { lease });
    const watches = [released, today].map((client) =>
      client.watch({ prefix: "written " }, { startRevision: revision }),
    );
    using session = new Session(cluster);
    const writer = new Writer(released);
    for (const node of cluster.nodes) {
      if (node === cluster.nodes.at(-1)) await catchUpBySnapshot(cluster, node, old);
      // Each release has to lead the other one.
      await lead(cluster, today, node);
      await session.write();
      assert.equal(await hasRandomSessionIds(cluster), false);
      await node.terminate("SIGTERM");
      node.launch({ program: QUORATED });
      await appliesNewWrites(cluster, node);
      await lead(cluster, today, node);
      await today.txn({ success: [op.put("upgraded", node.id)] });
      if (node === cluster.nodes[1]) await refusesLargeValues(cluster);
      await writer.pausedFor(() => requireOneHash(cluster));
    }
    await until("store level 3", () => hasRandomSessionIds(cluster));
    await session.repeatAll();

    const back = cluster.node("n1");
    await appliesNewWrites(cluster, back);
    await back.terminate("SIGTERM");
    back.launch({ program: old, mayExit: true });
    await back.waitForExit();
    assert.match(back.outputTail, /has format 12.*reads up to 3/u);
    back.launch({ program: QUORATED });
    await writer.stop();
    await requireOneHash(cluster);

    assert.equal((await today.list({ prefix: "leased" })).kvs[0]?.lease, lease.id);
    assert.equal((await today.get("upgraded")).found?.version, 3);
    const written = Array.from({ length: writer.count }, (_, at) => `written ${at}`);
    for (const watch of watches) assert.deepEqual(await firstKeys(watch, writer.count), written);

    await readsLargeValues(today, released);

    const { id, address } = await cluster.launchJoiningNode();
    const added = today.changeMembers({ kind: "add", id, address, asLearner: false });
    await assert.rejects(
      added,
      /too old for this cluster; upgrade it to the version of the members/u,
    );
  },
);

/** The member that still runs the release could not read such an entry, or would skip it. */
async function refusesLargeValues(cluster: Daemons): Promise<void> {
  const sender = new DirectSender();
  const [key, value] = [Buffer.from("large"), filled(MIB + 1)];
  const requests = [
    { type: "Put", key, value, ifRevision: null, session: null },
    {
      type: "Txn",
      session: null,
      transaction: unconditional({ kind: "txn", ...unconditional(put(key, value)) }),
    },
    {
      type: "Txn",
      session: null,
      transaction: unconditional(put(key, filled(MIB)), put(Buffer.from("half"), filled(MIB / 2))),
    },
  ] as const;
  for (const request of requests) {
    const { code, message } = await eventually("an upgraded leader to refuse", async () => {
      const reply = await sender.ask((await cluster.waitForLeader()).address, request);
      assert.ok(reply === null || reply.type === "ErrorReply");
      return reply?.code === "notUpgraded" || reply?.code === "tooLarge" ? reply : null;
    });
    assert.match(`${code}: ${message}`, /has at most (1048576|1572864) bytes/u);
  }
  sender.close();
}

async function readsLargeValues(today: QuorateClient, released: QuorateClient): Promise<void> {
  const value = filled(VALUE_MAX_BYTES);
  await today.put("large", value);
  const { revision } = await today.put("large", value);
  const { found } = await released.get("large");
  const { kvs } = await released.list({ prefix: "large" });
  for await (const { events } of released.watch("large", {
    startRevision: revision,
    prevKv: true,
  })) {
    const records = [found, kvs[0], events[0]?.kv, events[0]?.prevKv];
    assert.ok(records.every((record) => Buffer.from(record?.value ?? []).equals(value)));
    return;
  }
  assert.fail("the watch ended");
}

async function lead(cluster: Daemons, client: QuorateClient, node: Daemon): Promise<void> {
  await until(`${node.id} to lead`, async () => {
    // A transfer fails while its target is still catching up.
    await client.moveLeader(node.id).catch(() => null);
    return (await cluster.waitForLeader()) === node;
  });
}

/** Below store level 3 the id of a session is the index of the entry that opened it. */
async function hasRandomSessionIds(cluster: Daemons): Promise<boolean> {
  using session = new Session(cluster);
  const id = await session.open();
  return id > (await cluster.status(await cluster.waitForLeader())).lastLogIndex;
}

async function firstKeys(watch: Watch, count: number): Promise<string[]> {
  const keys: string[] = [];
  for await (const { events } of watch) {
    keys.push(...events.map(({ kv }) => kv.keyText()));
    if (keys.length >= count) break;
  }
  return keys;
}

async function requireOneHash(cluster: Daemons): Promise<void> {
  const statuses = await cluster.waitForConvergence();
  assert.equal(new Set(statuses.map(({ stateHash }) => stateHash)).size, 1);
}

/** Waits until the node answers, and has applied something that was written after that. */
async function appliesNewWrites(cluster: Daemons, node: Daemon): Promise<void> {
  await cluster.waitForStatus(node);
  const { lastLogIndex } = await cluster.status(await cluster.waitForLeader());
  await eventually(`${node.id} to catch up`, async () =>
    (await cluster.status(node)).lastApplied > lastLogIndex ? true : null,
  );
}

/** Stops the last old node until it needs a snapshot, which an upgraded node then sends. */
async function catchUpBySnapshot(cluster: Daemons, old: Daemon, program: string): Promise<void> {
  await old.terminate("SIGTERM");
  const { lastLogIndex } = await cluster.status(await cluster.waitForLeader());
  await eventually("the others to cut their logs", async () => {
    const statuses = await cluster.statuses();
    return statuses.every(({ firstLogIndex }) => firstLogIndex > lastLogIndex + 2) ? true : null;
  });
  old.launch({ program });
  await old.waitForLog(({ event }) => event === "snapshotInstalled");
  await appliesNewWrites(cluster, old);
}

/**
 * The error code that refuses a transaction. Timeouts are retried, since a busy machine may be slow
 * to reply.
 */
async function refusalOfTransaction(client: QuorateClient): Promise<string> {
  return await eventually("a refusal", async () => {
    const asked = client.txn({ success: [op.put("early", "1")] }, { timeoutMs: 300 });
    const code = await asked.then(
      () => "none",
      (error: unknown) => (error instanceof RequestError ? error.code : "no RequestError"),
    );
    return code === "timeout" ? null : code;
  });
}

/** A session that acknowledges no answer, so that each of its writes can be sent again. */
class Session {
  static readonly KEY = Buffer.from("once");
  readonly #cluster: Daemons;
  readonly #sender = new DirectSender();
  readonly #replies: PutReply[] = [];
  #id: number | null = null;

  constructor(cluster: Daemons) {
    this.#cluster = cluster;
  }

  get count(): number {
    return this.#replies.length;
  }

  async write(): Promise<PutReply> {
    const reply = await this.#put(this.count + 1);
    this.#replies.push(reply);
    return reply;
  }

  /** Each is answered as it was the first time. */
  async repeatAll(): Promise<void> {
    for (const [at, reply] of this.#replies.entries()) {
      assert.deepEqual(await this.#put(at + 1), reply);
    }
  }

  [Symbol.dispose](): void {
    this.#sender.close();
  }

  /** Returns its id. */
  async open(): Promise<number> {
    this.#id ??= await eventually("a session", async () => {
      const { address } = await this.#cluster.waitForLeader();
      const reply = await this.#sender.ask(address, { type: "OpenSession" });
      return reply?.type === "SessionReply" ? reply.sessionId : null;
    });
    return this.#id;
  }

  async #put(serial: number): Promise<PutReply> {
    const session = { sessionId: await this.open(), serial, ackedBelow: 1 };
    const write = { key: Session.KEY, value: Buffer.from(`${serial}`), ifRevision: null, session };
    return await eventually(`write ${serial} to be answered`, async () => {
      const { address } = await this.#cluster.waitForLeader();
      const reply = await this.#sender.ask(address, { type: "Put", ...write });
      if (reply?.type === "ErrorReply") assert.notEqual(reply.code, "sessionExpired");
      return reply?.type === "PutReply" ? { ...reply, requestId: 0 } : null;
    });
  }
}

/** Writes one key after the other; each is acknowledged before the next. It ends with its client. */
class Writer {
  readonly #client: QuorateClient;
  count = 0;
  #isStopped = false;
  #running: Promise<void> = Promise.resolve();

  constructor(client: QuorateClient) {
    this.#client = client;
    this.#start();
  }

  /** Rejects where a write has failed. */
  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#running;
  }

  async pausedFor(look: () => Promise<void>): Promise<void> {
    await this.stop();
    await look();
    this.#start();
  }

  #start(): void {
    this.#isStopped = false;
    this.#running = this.#write();
    this.#running.catch(() => undefined);
  }

  async #write(): Promise<void> {
    while (!this.#isStopped) {
      await this.#client.put(`written ${this.count}`, VALUE);
      this.count += 1;
      await pause(WRITE_EVERY_MS);
    }
  }
}
