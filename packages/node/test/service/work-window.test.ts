import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClientReply, Operation, SessionOperation, Transaction } from "@quorate/wire";
import { LIMITS } from "@quorate/wire";
import { encodeCommand } from "../../src/kv/commands/command-codec.ts";
import type { KvCommand } from "../../src/kv/commands/kv-command.ts";
import { NEWEST_LEVEL } from "../../src/kv/primitives/features.ts";
import { StoreNode } from "../kv/generated/store-node.ts";
import {
  unconditional,
  first,
  inBatches,
  isAbsent,
  keyAt,
  MIB,
  nested,
} from "../limits/operations.ts";
import { only, put, read, remove, times } from "../limits/operations.ts";
import { contextOf } from "./context-of.ts";

const KEYS = 20_000;
const ALL = first("k", KEYS);
const SESSION: SessionOperation = { sessionId: 2 ** 52 + 1, serial: 1, ackedBelow: 1 };
const PUT = unconditional(put(keyAt("p", 0)));

/** Once the keys are loaded, each read is estimated at 40,000 units, and each of the first five at 200,000 more. */
const pastReads = (count: number): Transaction =>
  nested(times(count, () => read(ALL, { revision: 1 })));

/** A leader whose log the test applies. Without authentication, each host is a user. */
class Leader {
  readonly node: StoreNode;
  /** By the name of the request, in the order of their arrival. */
  readonly replies = new Map<string, ClientReply>();

  constructor(maxTxnOps?: number) {
    this.node = new StoreNode({ below: () => 0 }, maxTxnOps);
    this.apply({ kind: "upgrade", level: NEWEST_LEVEL });
    this.apply({ kind: "openSession", ttlMs: 3_600_000, sessionId: SESSION.sessionId });
    this.load([put(keyAt("a", 0))]);
  }

  apply(command: KvCommand): void {
    const { node } = this;
    node.apply({
      index: node.lastApplied + 1,
      term: 1,
      kind: "command",
      data: encodeCommand(command),
    });
  }

  load(operations = times(KEYS, (at): Operation => put(keyAt("k", at))), size?: number): this {
    for (const transaction of inBatches(operations, size)) this.apply({ kind: "txn", transaction });
    return this;
  }

  send(
    name: string,
    address: string,
    transaction: Transaction,
    session: SessionOperation | null = null,
  ): void {
    const request = { type: "Txn", requestId: 1, transaction, session } as const;
    this.node.send({ request, principal: null, mayShareLogEntries: false, address }, (reply) => {
      assert.ok(!this.replies.has(name));
      this.replies.set(name, reply);
    });
  }

  /** Applies what is in the log after a moment. Returns the names of the requests that got a reply. */
  commit(): string[] {
    const { node, replies } = this;
    const before = replies.size;
    node.clock.pass(1);
    for (const { data, done } of node.proposals.splice(0)) {
      const place = { index: node.lastApplied + 1, term: 1 };
      done({ kind: "applied", ...place, result: node.apply({ ...place, kind: "command", data }) });
    }
    return [...replies.keys()].slice(before);
  }

  verdictOf(name: string): string | undefined {
    const reply = this.replies.get(name);
    return reply?.type === "ErrorReply" ? `${reply.code} ${reply.outcome}` : reply?.type;
  }
}

test("write throttling: expensive writes take turns and do not delay other connections' cheap writes", () => {
  const leader = new Leader().load();
  for (const name of ["a1", "a2"]) leader.send(name, "10.0.0.1:1", pastReads(30));
  leader.send("a3, cheap", "10.0.0.1:1", PUT);
  leader.send("a4, other connection", "10.0.0.1:2", pastReads(30));
  leader.send("a5, cheap, third connection", "10.0.0.1:3", PUT);
  leader.send("b1", "10.0.0.2:1", pastReads(30));
  leader.send("c1, within its share", "10.0.0.3:1", pastReads(2));
  assert.deepEqual(
    times(5, () => leader.commit()),
    [
      ["a5, cheap, third connection", "c1, within its share", "a1"],
      ["b1"],
      ["a2", "a3, cheap"],
      ["a4, other connection"],
      [],
    ],
  );
  assert.ok([...leader.replies.values()].every(({ type }) => type === "TxnReply"));
});

test("write throttling: when one user sends 40 expensive writes at once, the leader proposes at most five at a time", () => {
  const leader = new Leader().load();
  for (let at = 0; at < 40; at++) leader.send(`${at}`, `10.0.0.1:${at}`, pastReads(1));
  const rounds = times(12, () => leader.commit().length);
  assert.ok(Math.min(...rounds.slice(0, 8)) > 1 && Math.max(...rounds) <= 5, rounds.join());
  assert.equal(leader.replies.size, 40);
});

test("write throttling: a disconnected client's queued writes are dropped and do not delay other users", () => {
  const leader = new Leader().load();
  const context = contextOf();
  leader.send("a1", "10.0.0.1:1", pastReads(30));
  const request = { type: "Txn", requestId: 1, transaction: pastReads(30), session: null } as const;
  leader.node.router.handle(request, (reply) => leader.replies.set("gone", reply), context);
  leader.send("b1", "10.0.0.2:1", pastReads(30));
  leader.node.clock.pass(1);
  leader.node.router.release(context);
  assert.equal(leader.verdictOf("gone"), "overloaded notApplied");
  assert.deepEqual(
    times(3, () => leader.commit()),
    [["a1"], ["b1"], []],
  );
});

test("write throttling: a transaction that is too expensive is refused before it enters the log, and later writes proceed", () => {
  const leader = new Leader().load();
  leader.send("excessive", "10.0.0.1:1", pastReads(600));
  leader.send("next", "10.0.0.1:1", PUT);
  leader.node.clock.pass(1);
  assert.equal(leader.verdictOf("excessive"), "tooLarge notApplied");
  assert.equal(leader.node.proposals.length, 1);
  assert.deepEqual(leader.commit(), ["next"]);
});

test("write throttling: if a write in a session is refused as too expensive, a later duplicate is refused too", () => {
  const leader = new Leader().load();
  const transaction = { ...PUT, failure: pastReads(600).success };
  leader.send("first", "10.0.0.1:1", transaction, SESSION);
  leader.commit();
  assert.equal(leader.verdictOf("first"), "tooLarge notApplied");
  leader.apply({ kind: "compact", revision: 2 });
  leader.send("copy", "10.0.0.1:2", transaction, SESSION);
  leader.commit();
  assert.match(leader.verdictOf("copy") ?? "", / notApplied$/);
  assert.equal(leader.node.store.get(keyAt("p", 0)), null);
});

test("write throttling: when the leader refuses a retry of a write that is already in the log, it reports the outcome as unknown", () => {
  const leader = new Leader();
  const reads = (revision: number): Transaction =>
    nested([...PUT.success, ...times(600, () => read(ALL, { revision }))]);
  leader.send("original", "10.0.0.1:1", reads(0), SESSION);
  leader.commit();
  const second = { ...SESSION, serial: 2 };
  leader.send("ahead", "10.0.0.1:1", { ...PUT, failure: reads(1).success }, second);
  leader.load();
  leader.send("behind", "10.0.0.2:1", { ...PUT, failure: reads(1).success }, second);
  // Its reply would be rebuilt at the revision of the original.
  leader.send("retry", "10.0.0.2:1", reads(0), SESSION);
  leader.commit();
  assert.deepEqual(
    ["original", "ahead", "behind", "retry"].map((name) => leader.verdictOf(name)),
    ["TxnReply", "TxnReply", "tooLarge unknown", "tooLarge unknown"],
  );
});

test("transaction cost limit: a transaction that deletes a large range is within the limit with 1 range comparison, but not with 128", () => {
  const { store } = new Leader().load().node;
  const limitedWork = (compares: number): number => {
    const estimate = store.workEstimate();
    const compare = times(compares, () => ({ ...isAbsent(ALL.key), ...ALL }));
    const work = estimate.ofTransaction({ ...unconditional(remove(ALL)), compare }, null);
    assert.ok(work > 70 * KEYS, "it still takes its turn as a large write");
    return work - estimate.exemptWork;
  };
  assert.ok(limitedWork(1) < 1000);
  assert.ok(limitedWork(128) > LIMITS.transactionWork.value);
});

const LONG = unconditional(...times(200, (at) => put(keyAt("l", at))));

test("max-txn-ops: a higher limit configured on the leader takes effect", () => {
  const verdictAt = (leader: Leader, transaction = LONG): string | undefined => {
    leader.send("long", "10.0.0.1:1", transaction);
    leader.commit();
    return leader.verdictOf("long");
  };
  const refused = "tooManyOperations notApplied";
  const leaders = [new Leader(), new Leader(199), new Leader(200)];
  assert.deepEqual(
    leaders.map((leader) => verdictAt(leader)),
    [refused, refused, "TxnReply"],
  );
  // No list is long, but the default limit also bounds the number of values.
  const wide = nested(times(9000, (at) => put(keyAt("l", at))));
  assert.equal(verdictAt(new Leader(), wide), refused);
  assert.equal(verdictAt(new Leader(200), wide), "TxnReply");
});

test("max-txn-ops: a refusal suggests raising the setting only if that would help", () => {
  const messageFor = (count: number, setting?: number): string => {
    const leader = new Leader(setting);
    leader.send("long", "10.0.0.1:1", unconditional(...times(count, (at) => put(keyAt("l", at)))));
    return JSON.stringify(leader.replies.get("long"));
  };
  assert.match(messageFor(200), /raise the setting max-txn-ops.*quorate up --max-txn-ops/u);
  assert.match(messageFor(10_001, 10_000), /split it; no setting allows more than 10000"/u);
});

test("max-txn-ops: once a leader refuses a transaction as 'notApplied', a leader with a higher limit cannot apply it", () => {
  const strict = new Leader();
  const commitFromLenientLeader = (session: SessionOperation): void => {
    const { node } = strict;
    const data = encodeCommand({ kind: "txn", transaction: LONG }, { clusterTimeMs: 0, session });
    node.apply({ index: node.lastApplied + 1, term: 1, kind: "command", data });
  };
  strict.send("refused", "10.0.0.1:1", LONG, SESSION);
  strict.commit();
  commitFromLenientLeader(SESSION);
  assert.equal(strict.verdictOf("refused"), "tooManyOperations notApplied");
  assert.equal(strict.node.store.get(keyAt("l", 0)), null);

  const second = { ...SESSION, serial: 2 };
  commitFromLenientLeader(second);
  strict.send("retry", "10.0.0.1:1", LONG, second);
  strict.commit();
  assert.equal(strict.verdictOf("retry"), "tooLarge unknown");
  assert.notEqual(strict.node.store.get(keyAt("l", 0)), null);
});

test("common transactions stay well below the limit on estimated work, even in a store with large values and many deleted keys", () => {
  const leader = new Leader().load();
  leader.load(
    times(40, (at) => put(keyAt("v", at), new Uint8Array(MIB))),
    1,
  );
  leader.load([remove(first("k", KEYS - 100))]);
  const { store } = leader.node;
  const workOf = (transaction: Transaction): number =>
    store.workEstimate(200_000).ofTransaction(transaction, null);
  const key = keyAt("v", 0);
  const update = { compare: [isAbsent(key)], success: [put(key)], failure: [read(only(key))] };
  assert.ok(workOf(update) < 500);
  const owner = read(ALL, { sortTarget: "create", sortOrder: "ascend", limit: 1 });
  const byValue = read(ALL, { sortTarget: "value", sortOrder: "ascend" });
  for (const step of [owner, remove(ALL), byValue, read(ALL, { revision: store.revision })]) {
    const work = workOf(nested(times(128, () => step)));
    assert.ok(work < LIMITS.transactionWork.value / 1.5, `${step.kind}: ${work}`);
  }
  const sorts = times(100, () => ({ ...byValue, ...first("v", 40) }));
  assert.ok(workOf(nested(sorts)) > LIMITS.transactionWork.value);
});

test("write throttling: the leader proposes fewer application commands at a time after expensive commands than after cheap ones", () => {
  const admittedAfter = (replyBytes: number): number => {
    const { node } = new Leader();
    times(20, () => node.store.applicationCost.measureCommand(() => new Uint8Array(replyBytes)));
    const request = { type: "Apply", requestId: 1, command: new Uint8Array(1) } as const;
    times(40, () => node.router.handle(request, () => undefined, contextOf()));
    node.clock.pass(1);
    return node.proposals.length;
  };
  assert.deepEqual([1, MIB].map(admittedAfter), [40, 10]);
});
