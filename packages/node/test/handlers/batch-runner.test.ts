import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect, isDeepStrictEqual } from "node:util";
import { defineStateMachine, RefusalError } from "@quorate/client/lib";
import { packData, readReplyStatus, readReplyValue, stateMachineCodeOf } from "@quorate/wire";
import * as fc from "fast-check";
import { mergeState, decodeState } from "../../src/handlers/object-state/effects.ts";
import { NO_EFFECTS } from "../../src/kv/machine/encoded-state.ts";
import { BatchRunner } from "../../src/handlers/calls/batch-runner.ts";
import type { CommandTerms } from "../../src/handlers/messages/call-batch.ts";
import { decodeOutcome } from "../../src/kv/machine/outcome.ts";
import { StateJournal } from "../../src/kv/machine/state-journal.ts";
import { weigh } from "../../src/handlers/object-state/weigh.ts";
import { type Change, CHANGES, createState } from "../applications/generated-changes.ts";

const TERMS = { index: 1, timeMs: 1, outcomeMaxBytes: Infinity, room: { kind: "free" } as const };
const FULL = { room: { kind: "full", reserveBytes: 0 } } as const;
const BATCH = { image: null, effects: NO_EFFECTS, calls: [Buffer.from("run")], timeoutMs: 1 };

const decode = (reply: Uint8Array) => ({
  status: readReplyStatus(reply),
  value: readReplyValue(reply),
});

/** A leader that runs any function as a handler, and commits its effects to `journal`. */
function createLeader<State extends object>(
  initial: State,
  earlier?: StateJournal,
  allowWhenFull = false,
) {
  let handler: (state: State) => unknown;
  const instance = defineStateMachine(initial)
    .command("run", (state) => handler(state), { allowWhenFull })
    .query("run", (state) => handler(state))();
  const runner = new BatchRunner(stateMachineCodeOf(instance) ?? assert.fail());
  const journal = earlier ?? new StateJournal(instance.save());
  runner.run({ ...BATCH, kind: "command", ...journal.state, calls: [] });
  return {
    journal,
    state: () => decodeState(journal.state)[1],
    apply(next: typeof handler, terms: Partial<CommandTerms> = {}) {
      handler = next;
      const result = runner.run({ ...BATCH, kind: "command", commands: { ...TERMS, ...terms } });
      assert.ok(result.kind === "ran");
      const { reply, effects } = decodeOutcome(result.results[0] ?? assert.fail());
      journal.append(effects);
      return { ...decode(reply), effectsBytes: effects.length, failures: result.failures };
    },
    query(next: typeof handler) {
      handler = next;
      const result = runner.run({ ...BATCH, kind: "query", ...journal.state });
      assert.ok(result.kind === "ran");
      return decode(result.results[0] ?? assert.fail());
    },
  };
}

const MORE_CHANGES: readonly Change[] = [
  ({ list, map }, n) => map.set(n, list.shift() ?? { n }),
  ({ list, map }) => list.push(...map.values()),
  ({ list }) => void list.reverse(),
  ({ list }, n) => void list.copyWithin(0, n),
  ({ list }, n) => (list[Math.min(n, list.length)] = { n }),
  ({ list }, n) => list.splice(n, 1, ...list.splice(0, 2)),
  ({ list }, n) => [list.includes(list[n] as never), Object.keys(list), JSON.stringify(list)],
  ({ map }, n) => (map.get(n) ?? { n }).n--,
  ({ map }) => [map.delete(map.keys().next().value ?? 0), map.size, [...map]],
  ({ map }, n) =>
    Array.from(map, ([key]) => key < 2 && map.delete(n) && map.set(key + 2, { n }).size),
  ({ set }, n) => [set.add(n).size, set.has(n + 1), [...set.entries()]],
  (state) => void (state.map = new Map([...state.map].toReversed())),
  (state) => void (state.record = { ...state.record, old: state.list, bytes: state.bytes }),
  (state, n) => void (state.date = new Date(n)),
  ({ record }, n) => [(record[3 - n] = undefined), Object.keys(record), n in record],
  ({ record }, n) => void [(record["k0"] = new URL("a:b")), (record["k0"] = BigInt(n))],
  ({ list }, n) => {
    const mine = { n };
    list.push(mine);
    return [mine.n++, list.at(-1) === mine];
  },
];

test("effects: generated handlers give the same replies and state as on plain data, across refusals, compactions and leaders", async () => {
  const steps = fc.array(fc.tuple(fc.constantFrom(...CHANGES, ...MORE_CHANGES), fc.nat(3)));
  const property = fc.property(fc.array(fc.tuple(steps, fc.nat(4))), (commands) => {
    const model = createState();
    let leader = createLeader(model);
    const { journal } = leader;
    for (const [changes, event] of commands) {
      const handler = (state: typeof model) => {
        const results = changes.map(([change, n]) => change(state, n));
        if (event === 0) throw new RefusalError("no");
        return results;
      };
      if (event === 1) leader = createLeader(createState(), journal);
      if (event === 2) journal.replaceImage(mergeState(journal.state), journal.end);
      const [expected, { value }] = [
        event === 0 ? ["no", "no"] : handler(model),
        leader.apply(handler),
      ];
      // The encoding also shows the order of keys, and which objects are shared.
      assert.deepEqual(packData(value), packData(expected), inspect({ value, expected }));
      assert.deepEqual(packData(leader.state()), packData(model));
    }
  });
  await fc.assert(property, { numRuns: 500, seed: 1 });
});

test("effects: their encoding, which logs contain, stays the same", () => {
  const leader = createLeader(createState());
  leader.apply(({ list, map, set, date }) => {
    map.set(7, list.splice(1, 1, { n: 9 })[0] ?? assert.fail()).delete(0);
    set.clear();
    date.setTime(6);
  });
  assert.equal(
    Buffer.from(leader.journal.state.effects).toString("base64"),
    "AAAAWQAAAFXcACUNkgIMAAEBpGxpc3QBo21hcAGjc2V0AaRkYXRlAgGSAgSSAgSSAgOSAgOSAgKRAgEBkgIBkQOSAgGSAwGRBMCSAwCRBZIFoTaSAAEAB5EGoW4J",
  );
});

test("effects: a small change to a large collection logs little", () => {
  const list = Array.from({ length: 5000 }, (_, n) => ({ n }));
  const leader = createLeader({ list, map: new Map(list.entries()) });
  const { status, effectsBytes } = leader.apply((state) => {
    state.list.push(state.list.shift() ?? assert.fail());
    state.list.splice(2000, 1);
    state.list.unshift({ n: [...state.map.values()].length });
    state.map.clear();
  });
  assert.equal(status, "ok");
  assert.ok(effectsBytes < 200, `${effectsBytes} bytes`);
});

test("handlers: a query that changes anything fails", () => {
  const leader = createLeader(createState());
  for (const change of CHANGES) {
    assert.match(String(leader.query((state) => change(state, 1)).value), /must not change/u);
  }
  assert.deepEqual(leader.query((state) => state).value, createState());
});

test("handlers: objects compare and print as plain data, and a collection's constructor fails clearly", () => {
  const leader = createLeader({ rule: { tags: ["a"] }, set: new Set([1]) });
  const compared = leader.apply(({ rule, set }) => [
    rule.tags.push("b"),
    isDeepStrictEqual(rule, { tags: ["a", "b"] }),
    isDeepStrictEqual(rule, { tags: ["a", "c"] }),
    rule.constructor === Object && set instanceof Set,
    isDeepStrictEqual(new Set(set), new Set([1])),
    inspect(rule).includes("'b'"),
  ]);
  assert.deepEqual(compared.value, [2, true, false, true, true, true]);
  assert.match(String(leader.apply(({ set }) => set.constructor.name).value), /new Set\(it\)/u);
});

test("handlers: a constant that a command stores and changes is unchanged for the next", () => {
  const defaults = { logins: 0, seen: [new Date(0)] };
  const leader = createLeader({ users: {} as Record<string, typeof defaults> });
  for (const name of ["a", "__proto__"]) {
    const { value } = leader.apply(({ users }) => {
      const user = (users[name] ??= defaults);
      user.seen[0]?.setTime(user.seen.push(new Date(1)));
      return ++user.logins;
    });
    assert.equal(value, 1);
  }
  assert.deepEqual(defaults, { logins: 0, seen: [new Date(0)] });
  assert.deepEqual(leader.query(({ users }) => Object.keys(users)).value, ["a", "__proto__"]);
});

test("handlers: an exception is reported with its file and line, and a refusal is not", () => {
  const leader = createLeader({ item: {} as object });
  let kept = {};
  leader.apply(({ item }) => void (kept = item));
  const { failures } = leader.apply(
    (state) => (state.item = { ...kept, a: String(kept as unknown) }),
  );
  assert.match(failures[0]?.stack ?? "", /had returned.*batch-runner\.test\.ts:\d+/su);
  assert.deepEqual(leader.apply(() => assert.fail(new RefusalError("no"))).failures, []);
});

test("handlers: a new field appears once, and neither a new initial value nor a rollback changes it", () => {
  const { journal } = createLeader({ old: 1 });
  const second = createLeader<{ old?: number; tags: string[] }>({ old: 2, tags: [] }, journal);
  assert.deepEqual(second.query((state) => state).value, { old: 1, tags: [] });
  assert.equal(second.apply(({ tags }) => [tags.push("lost"), Symbol("no data")]).status, "failed");
  second.apply((state) => [state.tags.push("a"), delete state.old]);
  assert.deepEqual(createLeader({ old: 1 }, journal).apply((state) => state).value, {
    tags: ["a"],
  });
});

test("handlers: effects beyond the limit fail, and a full state may change but not grow", () => {
  const leader = createLeader({ count: 0, text: "", list: [{ n: 1 }, { n: 2 }] });
  const store = (length: number, terms: Partial<CommandTerms>) =>
    leader.apply((state) => (state.text = "x".repeat(length)).length, terms).value;
  assert.match(String(store(1000, { outcomeMaxBytes: 1000 })), /limit is 1000/u);
  assert.equal(store(900, { outcomeMaxBytes: 1000 }), 900);
  assert.match(String(store(901, FULL)), /store-max-bytes/u);
  assert.equal(leader.apply(({ list }) => list.push({ n: 3 }), FULL).status, "failed");
  assert.equal(store(1, FULL), 1);
  leader.apply((state) => (state.count += 1e6), FULL);
  leader.apply((state) => (state.list = state.list.filter(({ n }) => n > 1)), FULL);
  assert.deepEqual(leader.state(), { count: 1e6, text: "x", list: [{ n: 2 }] });
});

test("allowWhenFull: a second reference to a large object is small, and moving one frees nothing", () => {
  const initial = { jobs: [{ text: "x".repeat(5000) }], taken: [] as unknown[] };
  const leader = createLeader(initial, undefined, true);
  const run = (handler: (state: typeof initial) => unknown) =>
    leader.apply(handler, { room: { kind: "full", reserveBytes: 100 } }).status;
  assert.equal(
    run(({ jobs, taken }) => taken.push(jobs[0])),
    "ok",
  );
  assert.equal(
    run(({ jobs, taken }) => taken.push(jobs.shift(), "x".repeat(85))),
    "failed",
  );
  assert.equal(
    run(({ jobs, taken }) => taken.push(jobs.shift(), "x".repeat(84))),
    "ok",
  );
});

test("handlers: a reference into a full graph weighs no more than the reference", () => {
  const root = { parent: null as unknown, children: [] as unknown[], text: "x".repeat(5000) };
  const leader = createLeader({ root, mark: null as unknown });
  const add = (state: { root: typeof root }) => state.root.children.push({ parent: state.root });
  assert.equal(leader.apply(add, FULL).status, "failed");
  assert.equal(leader.apply((state) => void (state.mark = state.root), FULL).status, "ok");
});

test("handlers: a new version's field is not the growth of the command that logs it", () => {
  const { journal } = createLeader({ list: ["a", "b"] });
  const leader = createLeader({ list: [] as string[], added: "x".repeat(100) }, journal);
  assert.equal(leader.apply(({ list }) => list.push("c"), FULL).status, "failed");
  assert.equal(leader.apply(({ list }) => list.pop(), FULL).status, "ok");
  assert.deepEqual(leader.state(), { list: ["a"], added: "x".repeat(100) });
});

test("weighing a graph ends at the size that decides", () => {
  assert.equal(
    weigh([{}], () => ({ next: {} }), 100),
    100,
  );
});

test("handlers: a full state's text is weighed in bytes", () => {
  const leader = createLeader({ text: "abc" });
  assert.equal(leader.apply((state) => (state.text = "日本"), FULL).status, "failed");
  assert.equal(leader.apply((state) => (state.text = "日"), FULL).status, "ok");
});

test("allowWhenFull: in an overgrown state, a removed object refills the reserve but pays for nothing", () => {
  const job = () => ({ text: "x".repeat(90) });
  const instance = defineStateMachine({ jobs: [job(), job()], notes: [] as string[] })
    .command("take", ({ notes }) => notes.push("x".repeat(80)), { allowWhenFull: true })
    .command("swap", ({ jobs, notes }) => notes.push(jobs.pop()?.text.slice(50) ?? ""))
    .command("finish", ({ jobs }) => void jobs.pop())();
  const runner = new BatchRunner(stateMachineCodeOf(instance) ?? assert.fail());
  const result = runner.run({
    ...BATCH,
    ...new StateJournal(instance.save()).state,
    kind: "command",
    calls: ["take", "take", "swap", "finish", "take"].map((name) => Buffer.from(name)),
    commands: { ...TERMS, room: { kind: "overgrown", reserveBytes: 100 } },
  });
  assert.ok(result.kind === "ran");
  assert.deepEqual(
    result.results.map((outcome) => readReplyStatus(decodeOutcome(outcome).reply)),
    ["ok", "failed", "failed", "ok", "ok"],
  );
});

test("handlers: a long Set or Map gives the same answers before and after it is indexed, and after many changes", () => {
  const numbers = Array.from({ length: 300 }, (_, n) => 2 * n);
  const model = { set: new Set(numbers), map: new Map(numbers.map((n) => [n, { n }])) };
  const leader = createLeader(model);
  const hasAll = (set: object) =>
    (set as { isSupersetOf(other: object): boolean }).isSupersetOf(new Set([2, 4]));
  const change = ({ set, map }: typeof model) => [
    hasAll(set),
    numbers.map((_, n) => [set.delete(n) || set.add(n).size, map.get(n)?.n, map.delete(n + 1)]),
    hasAll(set),
    map.set(0, { n: -1 }).size,
  ];
  for (let round = 0; round < 2; round++) {
    assert.deepEqual(leader.apply(change).value, change(model));
    assert.deepEqual(packData(leader.state()), packData(model));
  }
});

test("handler runner: the log gets no properties of an error, also of one from an old-style constructor", () => {
  const leader = createLeader({});
  const inheriting = (): Error => Object.create(Error.prototype) as Error;
  const withStack = inheriting();
  Error.captureStackTrace(withStack);
  for (const error of [new Error("bad"), inheriting(), withStack]) {
    const { failures } = leader.apply(() => {
      throw Object.assign(error, { message: "bad", state: "secret" });
    });
    assert.match(failures[0]?.stack ?? "", /^Error/u);
    assert.doesNotMatch(failures[0]?.stack ?? "", /secret/u);
  }
});
