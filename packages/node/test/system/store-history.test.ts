import assert from "node:assert/strict";
import { test } from "node:test";
import { compare, op, QuorateClient } from "@quorate/client/lib";
import type { Operation, RangeEntry, Verdict, WatchEvent } from "@quorate/checker";
import { checkHistory } from "@quorate/checker";
import type { Daemon } from "@quorate/testkit/daemon";
import { Daemons } from "@quorate/testkit/daemons";
import { eventually } from "@quorate/testkit/eventually";
import { realTimeMs } from "@quorate/testkit/real-time";
import { scaled } from "@quorate/testkit/scale";

const CLIENTS = ["c1", "c2", "c3", "c4"];
const ROUNDS = scaled(30, 1000);
const KEYS = { from: "k0", to: "k9" };
const KEY_COUNT = 5;
/** Written last, behind all others: it ends the watch. */
const LAST_KEY = "k8";

const nowUs = (): number => Math.round(realTimeMs() * 1000);

/** A client that records its requests and their replies. Its session leaves no outcome unknown. */
class RecordingClient {
  readonly operations: Operation[] = [];
  readonly client: QuorateClient;
  readonly #name: string;

  constructor(name: string, endpoints: readonly string[]) {
    this.#name = name;
    this.client = new QuorateClient({ endpoints, timeoutMs: 30_000 });
  }

  async range(): Promise<RangeEntry[]> {
    const call = nowUs();
    const { kvs } = await this.client.list(KEYS);
    const entries = kvs.map((kv) => ({
      key: kv.keyText(),
      value: kv.text(),
      revision: kv.modRevision,
    }));
    this.operations.push({
      ...this.#since(call),
      op: { kind: "range", ...KEYS },
      result: { entries },
    });
    return entries;
  }

  /** Puts `key` and deletes `other` where `key` is still at `revision`; else reads it. */
  async replace(key: string, revision: number, other: string): Promise<void> {
    const value = `${this.#name} ${this.operations.length}`;
    const call = nowUs();
    const told = await this.client.txn({
      compare: [compare(key, "mod", "=", revision)],
      success: [op.put(key, value), op.deleteRange(other)],
      failure: [op.list(key)],
    });
    const results = told.succeeded
      ? [{}, { deleted: told.responses[1].deleted > 0 }]
      : [{ value: told.responses[0].kvs[0]?.text() ?? null }];
    this.operations.push({
      ...this.#since(call),
      op: {
        kind: "txn",
        compares: [{ key, revision }],
        success: [
          { kind: "put", key, value },
          { kind: "delete", key: other },
        ],
        failure: [{ kind: "get", key }],
      },
      result: { succeeded: told.succeeded, results, revision: told.revision },
    });
  }

  /** From the first revision up to the put of {@link LAST_KEY}. */
  async watch(): Promise<void> {
    const call = nowUs();
    const events: WatchEvent[] = [];
    for await (const change of this.client.watch(KEYS, { startRevision: 1, timeoutMs: 30_000 })) {
      for (const { type: kind, kv } of change.events) {
        const event = { kind, key: kv.keyText(), revision: change.revision };
        events.push(kind === "put" ? { ...event, value: kv.text() } : event);
      }
      if (change.events[0]?.kv.keyText() === LAST_KEY) break;
    }
    this.operations.push({
      ...this.#since(call),
      op: { kind: "watch", ...KEYS, fromRevision: 1 },
      result: { events },
    });
  }

  #since(call: number): { client: string; call: number; return: number; outcome: "ok" } {
    return { client: this.#name, call, return: nowUs(), outcome: "ok" };
  }
}

function verdictOf(operations: readonly Operation[]): Verdict {
  return checkHistory({ header: { history: 1 }, operations }, { budgetMs: 30_000 });
}

/** The problem that the checker finds once `operation` has another result. */
function problemWith(
  all: readonly Operation[],
  operation: Operation | undefined,
  result: object,
): string {
  const verdict = verdictOf(
    all.map((one) => (one === operation ? ({ ...one, result } as Operation) : one)),
  );
  return verdict.kind === "violation" ? verdict.problem : verdict.kind;
}

test("the linearizability checker accepts a real cluster's history across a leader kill, and rejects tampered versions of it", async (t) => {
  const cluster = await Daemons.start(t, { size: 3 });
  const leader = await cluster.waitForLeader();
  const watcher = new RecordingClient("watcher", [leader.address]);
  const last = new RecordingClient("last", cluster.endpoints);
  const workers = CLIENTS.map((name) => new RecordingClient(name, cluster.endpoints));
  const everybody = [watcher, last, ...workers];
  t.after(() => Promise.all(everybody.map(({ client }) => client.close())));

  // The client may choose any member for its watch, so make that member the leader.
  const leaderWithWatch = (): Promise<Daemon> =>
    eventually("the leader to serve the watch", async () => {
      for (const node of cluster.nodes) {
        const { watches, role, nodeId } = await cluster.status(node);
        if (watches !== 1) continue;
        if (role === "leader") return node;
        await last.client.moveLeader(nodeId).catch(() => null);
      }
      return null;
    });
  const work = async (worker: RecordingClient, place: number): Promise<void> => {
    for (let round = 0; round < ROUNDS; round += 1) {
      if (place === 0 && round === ROUNDS / 2) {
        // From a status it learns of the other members.
        await watcher.client.status(leader.address);
        await (await leaderWithWatch()).terminate();
      }
      // Two clients want each key.
      const number = round + (place % 2);
      const key = `k${number % KEY_COUNT}`;
      const seen = (await worker.range()).find((entry) => entry.key === key);
      await worker.replace(key, seen?.revision ?? 0, `k${(number + 2) % KEY_COUNT}`);
    }
  };
  const write = async (): Promise<RangeEntry[]> => {
    await Promise.all(workers.map(work));
    await last.replace(LAST_KEY, 0, "k7");
    await last.replace(LAST_KEY, 0, "k7");
    return await last.range();
  };
  const [entries] = await Promise.all([write(), watcher.watch()]);

  const all = everybody.flatMap(({ operations }) => operations);
  const verdict = verdictOf(all);
  assert.equal(verdict.kind, "linearizable", JSON.stringify(verdict));
  assert.equal(verdict.counts.watches, 1);

  const [, refused, range] = last.operations;
  assert.equal(problemWith(all, refused, { succeeded: true }), "notLinearizable");
  assert.equal(problemWith(all, range, { entries: entries.slice(0, -1) }), "notLinearizable");
  const [watch] = watcher.operations;
  assert.ok(watch?.outcome === "ok" && "events" in watch.result);
  const { events } = watch.result;
  // One half of a transaction is left out.
  const torn = events.toSpliced(
    events.findIndex(({ kind }) => kind === "delete"),
    1,
  );
  assert.equal(problemWith(all, watch, { events: torn }), "watchGap");
  t.diagnostic(`${all.length} operations, ${events.length} events`);
});
