import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { test } from "node:test";
import { z } from "zod";
import { toValidateFunction, type Validator } from "../../../client/src/recipes/decoder.ts";
import { keepIgnoredFields } from "../../../client/src/recipes/ignored-fields.ts";

async function rewrite(schema: Validator<unknown, unknown>, stored: unknown, written: unknown) {
  const texts = [JSON.stringify(stored), JSON.stringify(written)] as const;
  return JSON.parse(await keepIgnoredFields(toValidateFunction(schema), ...texts)) as unknown;
}

const Count = z.object({ n: z.int() });

test("ignored fields: stay at every depth, whatever the validator and their names", async () => {
  const Nested = z.object({ inner: Count, byName: z.record(z.string(), Count) });
  assert.deepEqual(
    await rewrite(
      Nested,
      { inner: { n: 1, x: [1] }, byName: { a: { n: 1, x: 2 }, b: { n: 1, x: 3 } }, x: null },
      { inner: { n: 2 }, byName: { b: { n: 2 }, c: { n: 1 } } },
    ),
    { inner: { n: 2, x: [1] }, byName: { b: { n: 2, x: 3 }, c: { n: 1 } }, x: null },
  );
  const odd = JSON.parse('{"n":1,"__proto__":{"a":1},"constructor":2,"toJSON":3}') as object;
  for (const schema of [
    Count,
    Count.refine(() => Promise.resolve(true)),
    (value: unknown) => ({ n: (value as { n: number }).n }),
    Count.extend({ id: z.string().default(randomUUID) }),
  ]) {
    assert.deepEqual(await rewrite(schema, odd, { n: 2 }), { ...odd, n: 2 });
  }
});

test("ignored fields: a field that was deleted, renamed or replaced does not come back", async () => {
  const Defaulted = z.object({ n: z.int().default(0) });
  assert.deepEqual(await rewrite(Defaulted, { n: 0, x: 1 }, {}), { x: 1 });
  assert.deepEqual(await rewrite(z.looseObject({}), { n: 0, x: 1 }, { n: 0 }), { n: 0 });
  const Old = z.object({ old: z.int() }).transform(({ old }) => ({ n: old }));
  for (const schema of [Count.or(Old), Old.or(Count)]) {
    assert.deepEqual(await rewrite(schema, { old: 1, x: 1 }, { n: 2 }), { n: 2, x: 1 });
  }
  assert.equal(await rewrite(Count.nullable(), { n: 1, x: 1 }, null), null);
  const Shape = z
    .object({ is: z.literal("a") })
    .or(z.object({ is: z.literal("b"), x: z.int().optional() }));
  assert.deepEqual(await rewrite(Shape, { is: "a", x: 1, y: 2 }, { is: "b" }), { is: "b", y: 2 });
});

const Users = z.array(z.object({ name: z.string(), n: z.int() }));
const [ANN, BOB, CY] = ["ann", "bob", "cy"].map((name, n) => ({ name, n })) as [
  object,
  object,
  object,
];
const withMail = (user: object): object => ({ ...user, mail: (user as { name: string }).name });
const STORED = [ANN, BOB].map(withMail);

test("ignored fields: follow their item when a list is edited, sorted, filtered or extended", async () => {
  for (const written of [
    [ANN, { ...BOB, n: 0 }],
    [
      { ...ANN, n: 7 },
      { ...BOB, n: 7 },
    ],
    [BOB, ANN],
    [BOB],
    [],
  ]) {
    assert.deepEqual(await rewrite(Users, STORED, written), written.map(withMail));
  }
  assert.deepEqual(await rewrite(Users, STORED, [CY, ANN, BOB]), [CY, ...STORED]);
  assert.deepEqual(await rewrite(Users, [ANN, withMail(BOB)], [BOB, CY]), [withMail(BOB), CY]);
});

test("ignored fields: a list of limited length, or one that the schema reorders, keeps working", async () => {
  assert.deepEqual(await rewrite(Users, STORED, [BOB, CY]), [withMail(BOB), CY]);
  assert.deepEqual(await rewrite(Users, STORED, [CY, ANN]), [CY, withMail(ANN)]);
  const Reversed = Users.transform((users) => users.toReversed());
  assert.deepEqual(await rewrite(Reversed, STORED, [BOB, ANN]), STORED.toReversed());
  const Cyclic = Users.transform((users) => {
    for (const user of users) Object.assign(user, { all: users });
    return users;
  });
  assert.deepEqual(await rewrite(Cyclic, STORED, [ANN]), [withMail(ANN)]);
});

test("ignored fields: what is deleted from private fields, a closure or a Map stays deleted", async () => {
  class Box {
    readonly #content: unknown;
    constructor(content: unknown) {
      this.#content = content;
    }
    open(): unknown {
      return this.#content;
    }
  }
  for (const schema of [(all: unknown) => new Box(all), (all: unknown) => ({ open: () => all })]) {
    assert.deepEqual(await rewrite(schema, { a: 1, b: { c: 1 } }, { b: {} }), { b: {} });
    assert.deepEqual(await rewrite(schema, [ANN], [CY]), [CY]);
  }
  class Counter {
    readonly n: number;
    constructor(fields: unknown) {
      this.n = Count.parse(fields).n;
    }
  }
  const toCounter = (fields: unknown): Counter => new Counter(fields);
  assert.deepEqual(await rewrite(toCounter, { n: 1, x: 1 }, { n: 2 }), { n: 2, x: 1 });
  let count = 0;
  const ByName = z.record(z.string(), Count).transform((counts) => {
    count++;
    return new Map(Object.entries(counts));
  });
  const stored = Object.fromEntries(Array.from({ length: 100 }, (_, n) => [n, { n, x: n }]));
  assert.deepEqual(await rewrite(ByName, stored, { 7: { n: 0 } }), { 7: { n: 0, x: 7 } });
  assert.ok(count < 15, `${count} validations`);
});

test("ignored fields: never go to another item, and are never lost in doubt", async () => {
  const Reversed = Users.transform((users) => users.toReversed());
  const twins = [
    { n: 1, x: 1 },
    { n: 1, x: 2 },
  ];
  for (const [schema, stored, written] of [
    [Users, STORED, [CY, BOB]],
    [
      Users,
      STORED,
      [
        { ...BOB, n: 0 },
        { ...ANN, n: 1 },
      ],
    ],
    [Users, STORED, [{ ...BOB, n: 9 }, ANN]],
    [z.array(z.object({ on: z.boolean() })), [{ on: true, x: 1 }], [{ on: false }]],
    [z.array(Count), twins, [{ n: 1 }]],
  ] as const) {
    await assert.rejects(
      rewrite(schema, stored, written),
      /could lose or misplace \d\.(?:mail|x)/u,
    );
  }
  assert.deepEqual(await rewrite(Users, [ANN, BOB], [CY]), [CY]);
  assert.deepEqual(await rewrite(Reversed, [ANN, BOB], [CY]), [CY]);
});

test("ignored fields: cost an ordinary update no validation, and a long list only a few", async () => {
  const Item = z.object({ id: z.int(), old: z.int().optional() });
  const List = z.array(Item.transform(({ id, old }) => ({ id, n: old })));
  let count = 0;
  const counted = (value: unknown): unknown => {
    count++;
    return List.parse(value);
  };
  const written = Array.from({ length: 1000 }, (_, id) => ({ id, n: 1 }));
  await rewrite(counted, written, written);
  assert.equal(count, 0);
  const stored = written.map(({ id }) => ({ id, old: 1, x: id }));
  assert.deepEqual(
    await rewrite(counted, stored, written),
    written.map(({ id, n }) => ({ id, n, x: id })),
  );
  assert.ok(count < 15, `${count} validations`);
});
