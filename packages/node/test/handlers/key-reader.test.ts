import assert from "node:assert/strict";
import { test } from "node:test";
import { type CommandHandlerContext, defineStateMachine, json } from "@quorate/client/lib";
import {
  encodeTypedCall,
  LIMITS,
  packData,
  readReplyValue,
  stateMachineCodeOf,
} from "@quorate/wire";
import { SeededRandom } from "@quorate/wire/random";
import { z } from "zod";
import { testStateMachine } from "../../src/embedding/test-state-machine.ts";
import { splitRecords } from "../../src/kv/encoding/records.ts";
import { NO_EFFECTS } from "../../src/kv/machine/encoded-state.ts";
import { BatchRunner } from "../../src/handlers/calls/batch-runner.ts";
import type { CallBatch } from "../../src/handlers/messages/call-batch.ts";
import { type KeyRead, answerReads } from "../../src/kv/machine/handler-reads.ts";
import { decodeOutcome } from "../../src/kv/machine/outcome.ts";
import { applyCommandWrites } from "../../src/kv/machine/command-writes.ts";
import { KvState } from "../../src/kv/state/kv-state.ts";
import { drawSteps, keysMachine, type Step } from "../state-machines/keys-cluster.ts";

const Account = z.object({ tags: z.array(z.string()), balance: z.number() });
const PREFIXES = { keyPrefixes: ["k/"] };

test("key reads: testStateMachine agrees with a Map", async () => {
  const [machine, random, model] = [
    testStateMachine(keysMachine),
    new SeededRandom("model"),
    new Map<string, string>(),
  ];
  for (let n = 0; n < 500; n++) {
    const [steps, results] = drawSteps(random, model);
    assert.deepEqual(await machine.apply("steps", steps), results);
  }
  assert.deepEqual(machine.keys, model);
});

test("key reads: a schema gives checked JSON that cannot be changed in place", async () => {
  const machine = testStateMachine(
    defineStateMachine({}, PREFIXES)
      .query("balance", z.string(), (_, key, { get }) => get(key, Account)?.balance)
      .query("time", (_, __, { timeMs }) => timeMs)
      .command("tag", (_, __, { range }) =>
        range({ prefix: "k/good" }, Account).forEach(([, { tags }]) => tags.push("x")),
      ),
    { timeMs: 7 },
  );
  machine.put("k/good", json({ tags: [], balance: 5 }));
  machine.put("k/bad", json({ tags: [] }));
  machine.put("k/text", "five");
  machine.put("k/huge", '{"tags":[],"balance":9007199254740993}');
  assert.deepEqual(
    [
      await machine.query("balance", "k/good"),
      await machine.query("balance", "k/none"),
      await machine.query("time"),
    ],
    [5, null, 7],
  );
  await assert.rejects(
    machine.query("balance", "k/bad"),
    /the value of "k\/bad" is not valid: balance/u,
  );
  await assert.rejects(machine.query("balance", "k/text"), /"k\/text" is not valid.*JSON/u);
  await assert.rejects(machine.query("balance", "k/huge"), /would round/u);
  await assert.rejects(machine.apply("tag"), /not extensible/u);
});

test("key reads: a number that a command writes back keeps its digits", async () => {
  const Counted = z.looseObject({ n: z.int() });
  const machine = testStateMachine(
    defineStateMachine({}, PREFIXES)
      .command("count", (_, __, { get, put }) => {
        const counted = get("k/a", Counted);
        put("k/a", json({ ...counted, n: 1 }));
      })
      .command("copy", (_, __, { range, put }) => {
        for (const [, counted] of range({ prefix: "k/a" }, Counted)) put("k/b", json(counted));
        put("k/bytes", Buffer.from("[0.1]"));
      })
      .command("set", (_, __, { put }) => put("k/c", json([0.1]))),
  );
  const textWith = (n: number): string => `{"n":${n},"é":[98765432109876.547,0.10000000000000001]}`;
  machine.put("k/a", textWith(0));
  for (const name of ["count", "copy", "set"] as const) await machine.apply(name);
  assert.deepEqual([...machine.keys.values()], [textWith(1), textWith(1), "[0.1]", "[0.1]"]);
});

test("key reads: a slip fails the call, and says what to write", async () => {
  const machine = testStateMachine(keysMachine);
  const binary = Buffer.from("k/\u00FF", "latin1");
  machine.put(binary, "x");
  for (const [step, message] of [
    [["get", "other"], /"other" begins with none of the keyPrefixes/u],
    [["range", { prefix: "k" }], /"k" begins with none/u],
    [["range", "k/"], /range takes \{ prefix/u],
    [["range", { prefix: "k/", limit: 1 }], /take\(\)/u],
    [["range", { prefix: "k/", order: "desc" }], /"descend"/u],
    [["range", { prefix: "k/" }], /not UTF-8: give range its prefix as bytes/u],
    [["get", 5], /a key must be text or bytes/u],
  ] as [Step, RegExp][]) {
    await assert.rejects(machine.query("steps", [step]), message);
  }
  assert.deepEqual(await machine.query("steps", [["range", { prefix: binary }]]), ["k/\uFFFD,x"]);
});

test("testStateMachine: a TTL ends at its time, before a timer of that time, and also after an upgrade", async () => {
  const definition = defineStateMachine({ seen: "" }, PREFIXES)
    .command(
      "look",
      (state, _, { range }) => void (state.seen = range({ prefix: "k/" }).toArray().join(" ")),
    )
    .command("set", (_, __, { put, schedule, timeMs }) => {
      put("k/a", "1", { ttlMs: 60_000 });
      put("k/b", "2", { ttlMs: 60_001 });
      schedule("look", timeMs + 60_000, "look");
    });
  const before = testStateMachine(definition);
  before.put("k/c", "3", { ttlMs: 2000 });
  before.put("k/d", "4");
  before.delete("k/d");
  await before.apply("set");
  before.advance(59_999);
  const after = before.upgrade(definition);
  after.advance(2);
  assert.deepEqual(
    [[...before.keys.keys()], after.state.seen, after.keys.size],
    [["k/a", "k/b"], "k/b,2", 0],
  );
});

test("testStateMachine: keepTtl and expiresInMs see a command's own writes", async () => {
  const machine = testStateMachine(keysMachine);
  const keep = { keepTtl: true };
  machine.put("k/old", "1", { ttlMs: 5000 });
  machine.advance(1000);
  machine.put("k/old", "2", keep);
  const results = await machine.apply("steps", [
    ["put", "k/old", "3", keep],
    ["put", "k/new", "1", { ttlMs: 9000 }],
    ["put", "k/new", "2", keep],
    ["put", "k/plain", "1"],
    ["put", "k/plain", "2", keep],
    ...["old", "new", "plain", "none"].map((name): Step => ["expiresInMs", `k/${name}`]),
  ]);
  assert.deepEqual(results.slice(5), ["4000", "9000", "Infinity", "null"]);
  for (const [steps, message] of [
    [[["put", "k/none", "", keep]], /keepTtl needs a key that exists, and "k\/none"/u],
    [
      [
        ["delete", "k/old"],
        ["put", "k/old", "", keep],
      ],
      /needs a key that exists/u,
    ],
    [[["put", "k/old", "", { ...keep, ttlMs: 5000 }]], /either ttlMs or keepTtl/u],
    [[["put", "k/old", "", { keepTtl: "yes" }]], /true or false/u],
  ] as [Step[], RegExp][]) {
    await assert.rejects(machine.apply("steps", steps), message);
  }
  assert.throws(() => machine.put("k/none", "", keep), /needs a key that exists/u);
  machine.advance(3999);
  assert.deepEqual(await machine.query("steps", [["expiresInMs", "k/old"]]), ["1"]);
  machine.advance(1);
  assert.deepEqual([...machine.keys.keys()], ["k/new", "k/plain"]);
});

test("command TTLs: a lease that is full, or is somebody else's, leads on to another", () => {
  const [state, twin] = [new KvState(), new KvState()];
  const put = (on: KvState, key: string): void =>
    applyCommandWrites(on, [[Buffer.from(key), Buffer.alloc(0), { ttlMs: 5000 }]]);
  put(twin, "first");
  const [takenId = ""] = twin.leases.ids();
  state.leases.add({ id: takenId, owner: 0, ttlMs: 2000, endsAtMs: 2000 });
  for (let n = 0; n <= LIMITS.leaseKeys.value; n++) put(state, String(n));
  assert.deepEqual(
    state.leases.copy().map(({ id, endsAtMs }) => [endsAtMs, state.leases.keySlotsOf(id).size]),
    [
      [2000, 0],
      [5000, LIMITS.leaseKeys.value],
      [5000, 1],
    ],
  );
});

interface BatchOptions extends Partial<CallBatch> {
  readonly runner?: BatchRunner;
}

/** Runs one batch on a store of 1000 keys. */
function runBatch(instance: unknown, calls: Uint8Array[], { runner, ...more }: BatchOptions = {}) {
  const state = new KvState();
  for (let n = 0; n < 1000; n++) {
    applyCommandWrites(state, [[Buffer.from(`k/${n}`), Buffer.from(String(n)), null]]);
  }
  const trips: (readonly KeyRead[])[] = [];
  const draft = { barrierIndex: 1, nextBase: 1, appliedBase: 1 };
  const result = (runner ?? new BatchRunner(stateMachineCodeOf(instance) ?? assert.fail())).run({
    kind: "command",
    image: packData([[], {}]),
    effects: NO_EFFECTS,
    calls,
    timeoutMs: Infinity,
    commands: {
      index: 1,
      timeMs: 1,
      outcomeMaxBytes: Infinity,
      room: { kind: "free" } as const,
      draft,
    },
    readKeys: (reads) => (
      trips.push(reads),
      answerReads(state.versions, reads, {
        revision: state.revision,
        remainingMsOf: () => 5000,
      })
    ),
    ...more,
  });
  assert.ok(result.kind === "ran");
  return {
    trips,
    replies: result.results.map((outcome) => readReplyValue(decodeOutcome(outcome).reply)),
  };
}

test("key reads: a batch looks ahead, validates each argument once, and runs no other handler twice", () => {
  let [validationCount, plainCount] = [0, 0];
  const validate = (input: unknown) => ((validationCount += 1), input as number[]);
  const definition = defineStateMachine({ runs: 0 }, PREFIXES)
    .command("plain", () => ++plainCount)
    .command("sum", validate, (state, numbers, { get, put }) => {
      state.runs += 1;
      put(`k/run${state.runs}`, "");
      const first = get(`k/${numbers.pop()}`, Number) ?? Number.NaN;
      try {
        return [state.runs, first + (get(`k/${numbers.pop()}`, Number) ?? Number.NaN)];
      } catch {
        return "a dry run that catches the exception";
      }
    });
  const numbers = Array.from({ length: 100 }, (_, at) => at + 1);
  const calls = [
    ...numbers.map((n) => encodeTypedCall("sum", [n, n + 500])),
    encodeTypedCall("plain", undefined),
  ];
  const { trips, replies } = runBatch(definition(), calls);
  assert.deepEqual(replies, [...numbers.map((n) => [n, 2 * n + 500]), 1]);
  assert.deepEqual([trips.length, validationCount], [5, 100]);
});

/** `report` reads a key, computes for as long as it is told to, and reads three more. */
function timedRunner() {
  const clock = { nowMs: 0, slowRunCount: 0 };
  const definition = defineStateMachine({}, PREFIXES)
    .command("quick", Number, (_, n, { get }) => [0, 1, 2, 3].map((at) => get(`k/${n + at}`)))
    .command("report", Number, (_, durationMs, { get }) => {
      get("k/1");
      clock.nowMs += durationMs;
      if (durationMs > 0) clock.slowRunCount += 1;
      for (const key of ["k/2", "k/3", "k/4"]) get(key);
    });
  const code = stateMachineCodeOf(definition()) ?? assert.fail();
  const runner = new BatchRunner(code, () => clock.nowMs);
  const quick = Array.from({ length: 20 }, (_, at) => encodeTypedCall("quick", 100 + 4 * at));
  const report = (durationMs: number) => encodeTypedCall("report", durationMs);
  const run = (calls: Uint8Array[]) => runBatch(null, calls, { runner }).trips.length;
  return { clock, quick, report, run };
}

test("key reads: a handler that is known to be slow runs once, and the quick ones still share trips", () => {
  const { clock, quick, report, run } = timedRunner();
  run([report(1500)]);
  const tripCount = run([...quick, report(1500)]);
  assert.equal(clock.slowRunCount, 2);
  // One trip for each key would make 84.
  assert.equal(tripCount, 18);
});

test("key reads: a call that turns out slow gets no further dry run, and a quick one ends its name's ban", () => {
  const { clock, quick, report, run } = timedRunner();
  run([report(0)]);
  run([...quick, report(1500)]);
  assert.equal(clock.slowRunCount, 2);
  run([report(0)]);
  assert.equal(run([...quick, report(0)]), run([...quick, ...quick.slice(-1)]));
});

test("key reads: a handler takes the keys, values and bounds that a client takes, and no others", async () => {
  const half = "k/😀".slice(0, 3);
  const detached = new Uint8Array([1]);
  detached.buffer.transfer();
  const uses: ((context: CommandHandlerContext) => unknown)[] = [
    ({ get }) => get(half),
    ({ put }) => put(half, ""),
    ({ put }) => put("k/a", half),
    ({ put }) => put("k/a", detached),
    (context) => context.delete(half),
    ({ range }) => range({ prefix: half }),
    ({ range }) => range({ prefix: "k/", from: half }),
    ({ range }) => range({ prefix: "k/", to: half }),
    ({ range }) => range({ prefix: "k/", to: "" }),
  ];
  const machine = testStateMachine(
    defineStateMachine({}, PREFIXES)
      .command("use", Number, (_, at, context) => void uses[at]?.(context))
      .command("put", (_, __, { put }) => {
        put("k/😀", "\uFFFD");
        put("k/view", new DataView(Uint8Array.of(0, 97).buffer, 1) as never);
      }),
  );
  for (const at of uses.keys()) {
    await assert.rejects(machine.apply("use", at), /unpaired surrogates|transferred|not be empty/u);
  }
  assert.throws(() => machine.put(half, ""), /unpaired surrogates/u);
  assert.throws(() => defineStateMachine({}, { keyPrefixes: [half] }), /unpaired surrogates/u);
  await machine.apply("put");
  assert.deepEqual(Object.fromEntries(machine.keys), { "k/😀": "\uFFFD", "k/view": "a" });
});

test("key reads: a range passes deleted keys with the same work in both directions", () => {
  const state = new KvState();
  const keyOf = (n: number) => Buffer.from(`k/${String(n).padStart(6, "0")}`);
  const count = 30_000;
  for (let n = 0; n < count; n++) applyCommandWrites(state, [[keyOf(n), Buffer.of(), null]]);
  const isKept = (n: number) => Math.abs(n - count / 2) <= 1 || n === 777 || n === count - 777;
  for (let n = 0; n < count; n++) {
    if (!isKept(n)) applyCommandWrites(state, [[keyOf(n), null, null]]);
  }
  const scan = (limit: number) => {
    const point = { revision: state.revision, remainingMsOf: () => 0 };
    const workBefore = state.versions.work;
    const numbers: number[] = [];
    for (let read: KeyRead | null = ["k/", "k0", limit]; read !== null;) {
      const [from, to]: readonly [string, string, number] = read;
      const { records, rests } = answerReads(state.versions, [read], point);
      const keys = [...splitRecords(records)].filter(({ length }) => length > 0);
      numbers.push(...keys.map((key) => Number(Buffer.from(key).toString().slice(2))));
      const rest: string | null = rests[0] ?? null;
      if (rest === null) read = null;
      else read = limit < 0 ? [from, rest, limit] : [rest, to, limit];
    }
    return { numbers, work: state.versions.work - workBefore };
  };
  // The first scans find out which leaves are nearly empty.
  for (let round = 0; round < 3; round++) {
    assert.deepEqual(scan(-2).numbers, [29_223, 15_001, 15_000, 14_999, 777]);
  }
  const [descending, ascending] = [scan(-2), scan(2)];
  assert.deepEqual(descending.numbers, ascending.numbers.toReversed());
  assert.ok(descending.work < count / 5, String(descending.work));
  assert.ok(descending.work < 2 * ascending.work, `${descending.work} ${ascending.work}`);
});

test("key reads: pages are fetched together at the size that they take, and decoded once", () => {
  let decodedCount = 0;
  const decode = (value: unknown) => ((decodedCount += 1), value as number);
  const definition = defineStateMachine({}, PREFIXES).command("page", Number, (_, n, { range }) =>
    range({ prefix: "k/", from: `k/${n}` }, decode)
      .take(50)
      .reduce((count) => count + 1, 0),
  );
  const calls = Array.from({ length: 10 }, (_, at) => encodeTypedCall("page", 100 + at));
  const { trips, replies } = runBatch(definition(), calls);
  assert.deepEqual([replies, trips.length, decodedCount], [Array(10).fill(50), 2, 500]);
});

test("key reads: a loop that passes over unreadable keys also ends while the batch looks ahead", () => {
  let longestCount = 0;
  const definition = defineStateMachine({}, PREFIXES).command(
    "findFree",
    Number,
    (_, first, { get }) => {
      for (let count = 0; count < 1000; count++) {
        longestCount = Math.max(longestCount, count);
        try {
          if (get(`k/free${first + count}`, Number) === undefined) return first + count;
        } catch {
          // A damaged value keeps its place.
        }
      }
      return null;
    },
  );
  const calls = [10, 20, 30].map((first) => encodeTypedCall("findFree", first));
  assert.deepEqual([runBatch(definition(), calls).replies, longestCount], [[10, 20, 30], 1]);
});

test("key reads: a module whose prefixes the node has not loaded cannot use them", () => {
  const calls = [encodeTypedCall("steps", [["get", "k/1"]])];
  assert.match(
    String(runBatch(keysMachine(), calls, { keyPrefixes: ["other/"] }).replies),
    /keyPrefixes/u,
  );
});
