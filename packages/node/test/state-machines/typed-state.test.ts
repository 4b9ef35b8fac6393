import assert from "node:assert/strict";
import { test } from "node:test";
import { defineStateMachine, RefusalError } from "@quorate/client/lib";
import {
  encodeTypedCall,
  packData,
  readReplyStatus,
  readReplyValue,
  unpackData,
} from "@quorate/wire";
import * as fc from "fast-check";
import { z } from "zod";
import { CHANGES, createState } from "../applications/generated-changes.ts";

function decode(reply: Uint8Array | null): [string | null, unknown] {
  assert.ok(reply !== null);
  return [readReplyStatus(reply), readReplyValue(reply)];
}

/** A member that runs any function as a command or a query. */
function createMember<State extends object>(initial: State) {
  let handler: (state: State) => unknown;
  const application = defineStateMachine(initial)
    .command("run", (state) => handler(state))
    .query("run", (state) => handler(state))();
  const run = (next: typeof handler, method: "apply" | "query" = "apply") => {
    handler = next;
    return decode(application[method](Buffer.from("run")));
  };
  return { application, run };
}

test("typed state machine: random commands match a plain JavaScript model, across rollbacks and snapshot restores", async () => {
  const steps = fc.array(fc.tuple(fc.constantFrom(...CHANGES), fc.nat(3)));
  const property = fc.property(fc.array(fc.tuple(steps, fc.boolean())), (commands) => {
    const model = createState();
    const [steady, restored] = [createMember(model), createMember(model)];
    for (const [changes, isRefused] of commands) {
      const handler = (state: typeof model) => {
        const results = changes.map(([change, n]) => change(state, n));
        if (isRefused) throw new RefusalError("no");
        return results;
      };
      const expected = isRefused ? ["refused", ["no", "no"]] : ["ok", handler(model)];
      restored.application.load(steady.application.save());
      for (const { run, application } of [steady, restored]) {
        assert.deepEqual(run(handler), expected);
        assert.deepEqual(application.hash(), defineStateMachine(model)().hash());
      }
    }
  });
  await fc.assert(property, { numRuns: 150, seed: 1 });
});

test("typed state machine: a query that changes anything fails, and the state stays as it was", () => {
  const { application, run } = createMember(createState());
  const before = application.hash();
  for (const change of CHANGES) {
    assert.match(run((state) => change(state, 1), "query").join(), /^failed.*a query must not/u);
    assert.deepEqual(application.hash(), before);
  }
});

test("typed state machine: values survive encoding and decoding exactly, even those that plain MessagePack would alter", () => {
  const value = [
    [undefined, null, -0, Number.NaN, -Infinity, 2 ** 53, 1n, -(2n ** 2000n), new Date(-1)],
    ["\uD800", `\uFEFF${"é".repeat(100)}`, `${"x".repeat(100)}\uDC00`],
    [JSON.parse('{"__proto__":{"a":1},"constructor":1}'), Object.create(null), { a: undefined }],
    [Buffer.from("a"), new Uint8Array(70_000).fill(1), new Map([[1n, new Set(["1", 1])]])],
  ];
  const bytes = packData(value);
  const copy = unpackData(bytes);
  bytes.fill(0);
  assert.deepEqual(copy, value);
});

test("typed state machine: the byte encoding of values in logs and snapshots does not change", () => {
  const shared = [-0, 255n];
  const hex = Buffer.from(packData({ a: shared, b: shared })).toString("hex");
  assert.equal(hex, "0000001697920002a161920202a162920801920901920aa26666");
});

test("typed state machine: a linked list deeper than the call stack survives a snapshot", () => {
  const { application, run } = createMember({ head: {} });
  run((state) => {
    for (let at = 0; at < 20_000; at += 1) state.head = { next: state.head };
  });
  const before = application.hash();
  assert.ok(application.save().length > 20_000);
  application.load(application.save());
  assert.deepEqual(application.hash(), before);
});

test("typed state machine: an unserializable value is rejected in the initial state, in a mutation and in a result", () => {
  const { application, run } = createMember({ list: [] as unknown[] });
  const before = application.hash();
  const getter = Object.defineProperty({}, "a", { get: () => 1, enumerable: true });
  const instances = [new URL("a:b"), new (class extends Map {})(), /a/u, new Float32Array(1)];
  const gap = Object.assign([], { length: 2 });
  const gapAndExtra = Object.assign([], { length: 1, extra: 1 });
  for (const bad of [...instances, getter, gap, gapAndExtra, () => 1, Symbol("a"), new Set([{}])]) {
    const message = /would not survive|must be primitives/u;
    assert.throws(() => defineStateMachine({ bad }), message);
    assert.match(run(({ list }) => [list.push(1, { bad }), list.shift()]).join(), message);
    assert.match(run(({ list }) => [list.push(1), bad]).join(), message);
    assert.deepEqual(application.hash(), before);
  }
});

test("typed state machine: a command cannot modify the state after returning", () => {
  const { run } = createMember({ lists: [] as number[][] });
  const own = [1];
  let leaked: number[][] = [];
  run(({ lists }) => [(leaked = lists).push(own), own.push(2)]);
  own.push(3);
  assert.throws(() => leaked[0]?.push(4), /has returned/u);
  assert.deepEqual(
    run(({ lists }) => lists),
    ["ok", [[1, 2]]],
  );
});

test("typed state machine: __proto__ and constructor are ordinary keys", () => {
  const { run } = createMember<Record<string, { n: number }>>({});
  for (const key of ["__proto__", "constructor"]) {
    for (const count of [1, 2]) {
      assert.deepEqual(
        run((state) => ++(state[key] ??= { n: 0 }).n),
        ["ok", count],
      );
    }
  }
});

test("typed state machine: a newly added field gets its initial value when an old snapshot is loaded", () => {
  const initial = { a: 0, added: 7, gone: 0 };
  const [old, replayed] = [createMember({ a: 0, gone: 0 }), createMember(initial)];
  for (const { run } of [old, replayed]) {
    run((state) => [state.a++, Reflect.deleteProperty(state, "gone")]);
  }
  const restored = defineStateMachine(initial)();
  restored.load(old.application.save());
  assert.deepEqual(restored.hash(), replayed.application.hash());
  assert.notDeepEqual(restored.hash(), old.application.hash());
});

test("typed state machine: an unknown command, invalid input or an async handler returns an error and changes nothing", () => {
  const definition = defineStateMachine({ n: 0 })
    .command("add", z.number(), (state, n) => (state.n += n))
    .command(
      "check",
      z.any().refine(() => Promise.resolve(true)),
      (state) => state.n++,
    )
    .command("later", (state) => Promise.resolve(state.n++).then(() => state.n++));
  const application = definition();
  const cycle: unknown[] = [];
  cycle.push(cycle);
  for (const [call, message] of [
    ["", /unknown command/u],
    ["constructor", /unknown command "constructor".*add, check, later/u],
    ["add {", /neither JSON/u],
    ['add "1"', /expected number/u],
    [encodeTypedCall("add", 1000).subarray(0, -1), /neither JSON/u],
    [encodeTypedCall("add", cycle), /deeper than 64/u],
    ["check 1", /schema returned a promise/u],
    ["later 1", /none is expected/u],
    ["later", /handler returned a promise/u],
  ] as const) {
    assert.match(decode(application.apply(Buffer.from(call))).join(), message);
  }
  assert.deepEqual(decode(application.apply(Buffer.from("add 2"))), ["ok", 2]);
  assert.throws(() => definition.command("add", () => 1), /twice/u);
  assert.throws(() => definition.command("a b", () => 1), /needs a name/u);
  assert.throws(() => definition.query("a", async () => await Promise.resolve(1)), /synchronous/u);
});

test("typed state machine: mutating a default argument does not affect later calls", () => {
  const schema = z.object({ log: z.array(z.number()) }).default({ log: [] });
  const application = defineStateMachine({}).command("add", schema, (_, { log }) => log.push(1))();
  application.apply(Buffer.from("add"));
  assert.deepEqual(decode(application.apply(Buffer.from("add"))), ["ok", 1]);
});

test("typed state machine: when a constant object is stored in the state, mutating the state leaves the original object unchanged", () => {
  for (const constant of [createState(), Object.freeze(createState())]) {
    const { run } = createMember({ all: [] as (typeof constant)[] });
    for (const change of CHANGES) {
      const [status, value] = run(({ all }) => {
        all.unshift(constant);
        change(all[0] ?? assert.fail(), 1);
        return all.indexOf(constant);
      });
      assert.match(`${status} ${String(value)}`, /^ok 0|read only/u);
      assert.deepEqual(packData(constant), packData(createState()));
    }
  }
});

test("typed state machine: __proto__ and constructor are ordinary keys in a newly created object", () => {
  const { run } = createMember({ user: {} as Record<string, { n?: number }> });
  for (const key of ["__proto__", "constructor"]) {
    run((state) => {
      state.user = {};
      (state.user[key] ??= {}).n = 1;
    });
    assert.deepEqual(
      run(({ user }) => Object.entries(user)),
      ["ok", [[key, { n: 1 }]]],
    );
  }
});

test("typed state machine: an old application version preserves snapshot fields that it does not know", () => {
  const [old, next] = [defineStateMachine({ a: 1 }), createMember({ added: 0, a: 1 })];
  next.run((state) => state.added++);
  let snapshot = next.application.save();
  for (const member of [old(), old()]) {
    member.load(snapshot);
    assert.deepEqual(member.hash(), old().hash());
    snapshot = member.save();
  }
  next.application.load(snapshot);
  assert.deepEqual(
    next.run(({ added }) => added),
    ["ok", 1],
  );
});

test("typed state machine: a command fails if it deletes a property of a frozen object", () => {
  const { run } = createMember({ stored: {} as { n?: number } });
  const [, reason] = run((state) => {
    state.stored = Object.freeze({ n: 1 });
    delete state.stored.n;
  });
  assert.match(String(reason), /read only/u);
});

test("typed state machine: a Map's getOrInsert methods insert only missing keys, and are rolled back if the command is refused", () => {
  const { run } = createMember({ map: new Map<string, string[]>() });
  run(({ map }) => map.getOrInsert("a", []).push("first"));
  run(({ map }) => map.getOrInsertComputed("a", () => assert.fail()).push("second"));
  run(({ map }) => map.getOrInsertComputed("b", (key) => [key]));
  run(({ map }) => {
    for (const key of ["a", "c"]) map.getOrInsert(key, []).push("refused");
    throw new RefusalError("no");
  });
  assert.deepEqual(
    run(({ map }) => Object.fromEntries(map), "query"),
    ["ok", { a: ["first", "second"], b: ["b"] }],
  );
});
