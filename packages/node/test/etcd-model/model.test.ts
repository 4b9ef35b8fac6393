import assert from "node:assert/strict";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { ModelAdapter } from "./asked-store.ts";
import type { RequestOp, RevisionEvents } from "./operations.ts";
import { randomOperations } from "./random-operations.ts";
import { readRecorded } from "./recording/recorded.ts";
import { StoreAsEtcd } from "./store-as-etcd.ts";

const EVERYTHING = { key: "\0", rangeEnd: "\0" };

type WatchAnswer = ReturnType<StoreAsEtcd["eventsSince"]>;

/**
 * Bugs of the recorded etcd that neither the model nor Quorate has. Each function applies its bug
 * to a correct answer.
 */
const ETCD_BUGS = {
  /** A watch that begins at the compaction revision is not told what was deleted there. */
  losesCompactedDeletes: (answer: WatchAnswer, compactRevision: number): WatchAnswer => {
    if (!Array.isArray(answer) || answer[0]?.revision !== compactRevision) return answer;
    const [{ events }, ...later] = answer;
    const puts = events.filter(({ type }) => type === "PUT");
    if (puts.length === events.length) return answer;
    return puts.length === 0 ? later : [{ revision: compactRevision, events: puts }, ...later];
  },
};

const recorded = readRecorded();

function modelAsEtcd(): StoreAsEtcd {
  return new StoreAsEtcd(new ModelAdapter());
}

test("StoreModel: every reply matches the reply recorded from a real etcd", () => {
  const model = modelAsEtcd();
  assert.ok(recorded.operations.length > 2000);
  for (const { operation, answer } of recorded.operations) {
    assert.deepEqual(model.answerLike(operation, answer), answer, JSON.stringify(operation));
  }
});

test("StoreModel: a live watch gets the same events as on a real etcd", () => {
  const model = modelAsEtcd();
  const events = recorded.operations.flatMap(({ operation }): RevisionEvents[] => {
    const { revision } = model;
    model.apply(operation);
    // Only a compaction can make this too late, and it has no events.
    const answer = model.eventsSince(revision + 1, { ...EVERYTHING, prevKv: true });
    return Array.isArray(answer) ? answer : [];
  });
  assert.deepEqual(events, recorded.events);
});

test("StoreModel: matches real etcd for watches that start at a past revision", () => {
  const model = modelAsEtcd();
  let compactRevision = 0;
  let faults = 0;
  for (const [at, { operation }] of recorded.operations.entries()) {
    const applied = model.apply(operation);
    if (operation.kind === "compact" && !("error" in applied)) compactRevision = operation.revision;
    const watches = recorded.watches.filter(({ afterOperations }) => afterOperations === at + 1);
    for (const { revision, options, answer } of watches) {
      const events = model.eventsSince(revision, options);
      const faulty =
        revision === compactRevision ? ETCD_BUGS.losesCompactedDeletes(events, revision) : events;
      assert.deepEqual(faulty, answer, JSON.stringify({ revision, options }));
      if (faulty !== events) faults++;
    }
  }
  assert.ok(faults > 0);
});

test("the workload generator still produces the operations that were recorded against a real etcd", () => {
  const asked = recorded.operations.map(({ operation }) => operation);
  const operations = randomOperations(recorded.etcd.seed, 2000);
  const first = asked.findIndex((one) => isDeepStrictEqual(one, operations[0]));
  assert.deepEqual(asked.slice(first, first + operations.length), operations);
});

test("randomOperations: covers every kind of operation and every error", () => {
  const model = modelAsEtcd();
  const operations = randomOperations(2, 2000);
  assert.deepEqual(randomOperations(2, 2000), operations);
  const errors = operations
    .map((operation) => model.apply(operation))
    .filter((one) => "error" in one);
  assert.deepEqual([...new Set(errors.map(({ error }) => error))].toSorted(), [
    "Compacted",
    "DupKey",
    "EmptyKey",
    "Future",
    "KeyNotFound",
    "LeaseExists",
    "LeaseNotFound",
    "LeaseProvided",
    "TTLTooLarge",
    "TooManyOps",
    // Requests that etcd rejects and that Quorate's protocol cannot express.
    "Unsayable",
    "ValueProvided",
  ]);
  assert.equal(new Set(operations.map(({ kind }) => kind)).size, 10);
});

test("StoreModel: a lease expires after its TTL, and its keys are deleted in one revision", () => {
  const model = modelAsEtcd();
  model.apply({ kind: "leaseGrant", id: 7, ttl: 10 });
  model.apply({ kind: "leaseGrant", id: 8, ttl: 0 });
  for (const key of ["b", "a", "c"]) model.apply({ kind: "put", key, lease: 7 });
  model.apply({ kind: "put", key: "c" });
  model.advance(1999);
  const header = { revision: 5 };
  assert.deepEqual(model.apply({ kind: "leaseLeases" }), { header, leases: [8, 7] });
  model.advance(7000);
  assert.deepEqual(model.apply({ kind: "leaseLeases" }), { header, leases: [7] });
  const left = { header, id: 7, ttl: 1, grantedTtl: 10, keys: ["a", "b"] };
  assert.deepEqual(model.apply({ kind: "leaseTimeToLive", id: 7, keys: true }), left);
  assert.deepEqual(model.apply({ kind: "leaseKeepAlive", id: 7 }), { header, id: 7, ttl: 10 });
  model.advance(9999);
  assert.equal(model.revision, 5);
  model.advance(1);
  const events = model.eventsSince(6, EVERYTHING);
  assert.ok(Array.isArray(events));
  assert.deepEqual(
    events.map((one) => [one.revision, one.events.map(({ type, kv }) => type + kv.key)]),
    [[6, ["DELETEa", "DELETEb"]]],
  );
});

test("etcd reference model: when a transaction both deletes a key and puts it with ignoreValue, the transaction is rejected", () => {
  const model = modelAsEtcd();
  model.apply({ kind: "put", key: "b", value: "1" });
  const success: RequestOp[] = [
    { kind: "deleteRange", key: "a", rangeEnd: "\0" },
    { kind: "put", key: "b", ignoreValue: true },
  ];
  const answer = model.apply({ kind: "txn", compare: [], success, failure: [] });
  assert.deepEqual(answer, { error: "KeyNotFound" });
  assert.equal(model.revision, 2);
});
