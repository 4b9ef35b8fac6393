import assert from "node:assert/strict";
import { ALL_KEYS, compare, type Keys, type KeySpace, op } from "@quorate/client/lib";
import { type Scene, test } from "./scene.ts";

const bytes = (text: string): Buffer => Buffer.from(text, "latin1");
const textOf = (key: Uint8Array): string => Buffer.from(key).toString("latin1");
const namesOf = (kvs: readonly { key: Uint8Array }[]): string[] =>
  kvs.map(({ key }) => textOf(key));

async function clientOf(scene: Scene) {
  const { endpoints } = await scene.cluster({ hosts: ["n1"] });
  return scene.program("app", { endpoints }).client;
}

const NAMES = ["\0", "\0\0", "a", "a\xFF", "b", "\xFF", "\xFF\xFF"];
const SELECTIONS: readonly (readonly [Keys, readonly string[]])[] = [
  [ALL_KEYS, NAMES],
  [bytes("a"), ["a"]],
  [{ prefix: "a" }, ["a", "a\xFF"]],
  [{ prefix: bytes("a\xFF") }, ["a\xFF"]],
  [{ prefix: bytes("\xFF") }, ["\xFF", "\xFF\xFF"]],
  [{ from: "b" }, ["b", "\xFF", "\xFF\xFF"]],
  [{ to: "a" }, ["\0", "\0\0"]],
  [{ to: "\0" }, []],
  [{ from: "b", to: "a" }, []],
];

for (const prefixes of [["p/"], ["p\xFF"], ["\xFF\xFF"], ["\0"], ["p", "\xFF", "q"]]) {
  test(`namespace ${JSON.stringify(prefixes)}: lists, watches and deletes affect only keys inside the namespace`, async (scene) => {
    const client = await clientOf(scene);
    const space = prefixes.reduce<KeySpace>((outer, one) => outer.namespace(bytes(one)), client);
    const whole = prefixes.join("");
    const near = [whole, "\x01", "p", "p.", "p0", "p\xFE", "p\xFFr", "q", "\xFF", "\xFF\xFE"];
    const outside = [...new Set(near)]
      .filter((key) => key === whole || !key.startsWith(whole))
      .sort();
    const fill = async (): Promise<number> => {
      const puts = [...outside, ...NAMES.map((name) => whole + name)]
        .sort()
        .map((key) => op.put(bytes(key), "v"));
      return (await client.txn({ success: puts })).revision;
    };
    const check = async (keys: Keys, expected: readonly string[]): Promise<void> => {
      const startRevision = await fill();
      assert.deepEqual(namesOf((await space.list(keys)).kvs), expected);
      const { prevKvs } = await space.deleteRange(keys, { prevKv: true });
      assert.deepEqual(namesOf(prevKvs), expected);
      assert.equal(
        (await client.list(ALL_KEYS)).count,
        outside.length + NAMES.length - expected.length,
      );
      if (expected.length === 0) return;
      await using watch = space.watch(keys, { startRevision, prevKv: true });
      const [put, deleted] = await Promise.all([watch.next(), watch.next()]);
      assert.deepEqual(namesOf(put.value?.events.map(({ kv }) => kv) ?? []), expected);
      assert.deepEqual(
        namesOf(deleted.value?.events.flatMap(({ prevKv }) => prevKv ?? []) ?? []),
        expected,
      );
    };
    for (const [keys, expected] of SELECTIONS) await scene.until(check(keys, expected));
  });
}

test("namespace: the prefix applies to single keys, conditions and nested transactions", async (scene) => {
  const client = await clientOf(scene);
  const space = client.namespace("app/");
  const play = async (): Promise<void> => {
    await client.put("a", "outside");
    assert.equal((await space.get("a")).found, null);
    assert.equal((await space.put("a", "1")).created, true);
    assert.equal((await space.putIfAbsent("a", "x")).found?.keyText(), "a");
    const nested = op.txn({
      compare: [compare(ALL_KEYS, "value", "!=", "1")],
      failure: [op.put("a", "2", { prevKv: true }), op.list(ALL_KEYS)],
    });
    const branches = { compare: [compare("a", "value", "=", "1")], success: [nested] } as const;
    const result = await space.txn(branches);
    assert.ok(result.succeeded && !result.responses[0].succeeded);
    const [put, listed] = result.responses[0].responses;
    assert.deepEqual([put.prevKv?.keyText(), namesOf(listed.kvs)], ["a", ["a"]]);
    assert.equal((await client.get("app/a")).found?.text(), "2");
    // The steps are not changed, so they can be used again elsewhere.
    assert.equal((await client.txn(branches)).succeeded, false);
    assert.equal((await space.delete("a")).deleted, true);
    assert.deepEqual(namesOf((await client.list(ALL_KEYS)).kvs), ["a"]);
  };
  await scene.until(play());
});

test("namespace: a paged range read stays inside the namespace, in both sort directions", async (scene) => {
  const client = await clientOf(scene);
  const space = client.namespace("m/");
  const names = ["\0", "a", "b", "c", "d"];
  const play = async (): Promise<void> => {
    for (const key of ["a", "m/", "m0"]) await client.put(key, "");
    for (const name of names) await space.put(name, Buffer.alloc(150_000));
    const streamed = [];
    for await (const record of space.range(ALL_KEYS)) streamed.push(record);
    assert.deepEqual(namesOf(streamed), names);
    assert.deepEqual(
      namesOf((await space.list(ALL_KEYS, { order: "descend" })).kvs),
      names.toReversed(),
    );
  };
  await scene.until(play());
});

test("namespace: a lease's key list, locks and elections are scoped to the namespace", async (scene) => {
  const client = await clientOf(scene);
  const [one, two] = [client.namespace("one/"), client.namespace("two/")];
  const play = async (): Promise<void> => {
    const lease = await one.grantLease(10_000);
    for (const key of ["a", "one/", "one/k", "two/z"]) await client.put(key, "", { lease });
    assert.deepEqual((await lease.timeToLive({ keys: true })).keys.map(textOf), ["k"]);
    assert.deepEqual((await two.timeToLive(lease, { keys: true })).keys.map(textOf), ["z"]);
    const revoked = client.revokeLease(lease.id);
    assert.equal(lease.signal.aborted, true);
    await revoked;

    await using held = await one.lock("job");
    await (await two.lock("job")).release();
    assert.match(textOf(held.key), /^job\//u);
    await assert.rejects(client.lock("one/job", { timeoutMs: 300 }), { code: "timeout" });
    await using leadership = await one.campaign("boss", "me");
    assert.equal((await one.leader("boss"))?.keyText(), textOf(leadership.key));
    assert.equal(await two.leader("boss"), null);
  };
  await scene.until(play());
});

test("namespace: rejects an empty prefix, and a key that is too long once prefixed", async (scene) => {
  const client = await clientOf(scene);
  assert.throws(() => client.namespace(""), { code: "invalid" });
  assert.throws(() => client.namespace(undefined as never), { code: "invalid" });
  const space = client.namespace("p".repeat(4000)).namespace("q".repeat(90));
  const tooLarge = { code: "tooLarge", outcome: "notApplied", message: /4097 with the prefix/u };
  // Before the first connection, as after it.
  await assert.rejects(space.put("1234567", ""), tooLarge);
  await scene.until(space.put("123456", ""));
  await assert.rejects(space.get("1234567"), tooLarge);
  assert.throws(() => space.watch("1234567"), tooLarge);
  for (const name of ["compact", "leases", "apply", "status", "close"]) {
    assert.equal(name in space, false);
  }
  const next = space.watch(ALL_KEYS).next();
  await client.close();
  await assert.rejects(next, { code: "closed" });
  await assert.rejects(space.get("a"), { code: "closed" });
});
