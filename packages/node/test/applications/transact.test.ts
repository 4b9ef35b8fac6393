import assert from "node:assert/strict";
import { ALL_KEYS, type KeySpace, op, type Tx } from "@quorate/client/lib";
import { type Scene, test } from "./scene.ts";

async function setUp(scene: Scene) {
  const cluster = await scene.cluster({ hosts: ["n1"] });
  const program = (name: string, sessions = true) =>
    scene.program(name, { endpoints: cluster.endpoints, sessions });
  const { client: other } = program("other");
  const contents = async () =>
    (await scene.until(other.list(ALL_KEYS))).kvs.map((kv) => `${kv.keyText()}=${kv.text()}`);
  return { cluster, program, client: program("app").client, other, contents };
}

const textAt = async (tx: Tx, key: string) => (await tx.get(key)).found?.text() ?? null;
const increment = async (tx: Tx): Promise<void> =>
  tx.put("n", String(Number(await textAt(tx, "n")) + 1));

test("transact: concurrent increments are all applied, each once", async (scene) => {
  const { client, other, contents } = await setUp(scene);
  await scene.until(
    Promise.all(
      Array.from({ length: 40 }, (_, at) => (at % 2 === 0 ? client : other).transact(increment)),
    ),
  );
  assert.deepEqual(await contents(), ["n=40"]);
});

type ConcurrentWrite = (other: KeySpace) => Promise<unknown>;
const RACES: readonly (readonly [string, number, ConcurrentWrite])[] = [
  ["a key in the read set changes", 2, (other) => other.put("a", "2")],
  ["a key in the read set is deleted", 2, (other) => other.delete("a")],
  ["a key that was read as absent is created", 2, (other) => other.put("absent", "")],
  ["a key is added to a listed range", 2, (other) => other.put("r/2", "")],
  ["a key is deleted from a listed range", 2, (other) => other.delete("r/1")],
  ["only keys outside the read set change", 1, (other) => other.put("out", "theirs")],
];
for (const [what, attempts, meddle] of RACES) {
  test(`transact: the callback runs ${attempts} time(s) if ${what}`, async (scene) => {
    const { client, other } = await setUp(scene);
    const [mine, theirs] = [client.namespace("ns/"), other.namespace("ns/")];
    await scene.until(theirs.txn({ success: [op.put("a", "1"), op.put("r/1", "")] }));
    const run = async (tx: Tx): Promise<number> => {
      await Promise.all([tx.get("a"), tx.get("absent"), tx.list({ prefix: "r/" })]);
      if (tx.attempt === 1) await meddle(theirs);
      tx.put("out", String(tx.attempt));
      return tx.attempt;
    };
    assert.equal(await scene.until(mine.transact(run)), attempts);
    assert.equal((await scene.until(theirs.get("out"))).found?.text(), String(attempts));
  });
}

const LIMITED_RACES: readonly (readonly [string, number, ConcurrentWrite])[] = [
  ["a key is added before the last returned key", 2, (other) => other.put("r/35", "")],
  ["the last returned key changes", 2, (other) => other.put("r/4", "new")],
  ["the last returned key is deleted", 2, (other) => other.delete("r/4")],
  ["a key is added after the last returned key", 1, (other) => other.put("r/45", "")],
  ["a key beyond the limit is deleted", 1, (other) => other.delete("r/5")],
];
for (const [what, attempts, meddle] of LIMITED_RACES) {
  test(`transact: a callback that calls list({ limit }) runs ${attempts} time(s) if ${what}`, async (scene) => {
    const { client, other } = await setUp(scene);
    await scene.until(other.txn({ success: [2, 3, 4, 5].map((at) => op.put(`r/${at}`, "")) }));
    const run = async (tx: Tx): Promise<number> => {
      tx.delete("r/2");
      tx.put("r/9", "");
      const { kvs } = await tx.list({ prefix: "r/" }, { limit: 2 });
      if (tx.attempt > 1) return tx.attempt;
      assert.deepEqual(
        kvs.map((kv) => kv.keyText()),
        ["r/3", "r/4"],
      );
      await meddle(other);
      return 1;
    };
    assert.equal(await scene.until(client.transact(run)), attempts);
  });
}

test("transact: list() returns keys up to its limit, even if the result spans several pages", async (scene) => {
  const { client } = await setUp(scene);
  const value = Buffer.alloc(1_500_000);
  for (let at = 10; at < 22; at++) await scene.until(client.put(`k${at}`, value));
  const count = (options = {}) =>
    scene.until(client.transact(async (tx) => (await tx.list(ALL_KEYS, options)).kvs.length));
  assert.equal(await count(), 12);
  assert.equal(await count({ limit: 7 }), 7);
  await assert.rejects(count({ limit: -1 }), { code: "invalid" });
  await assert.rejects(count({ limit: 1, order: "descend" }), { code: "invalid" });
});

test("transact: a read-only transaction reads at a single revision without retrying, even on an empty store", async (scene) => {
  const { client, other } = await setUp(scene);
  const run = async (tx: Tx) => {
    const a = await textAt(tx, "a");
    await other.txn({ success: [op.put("a", `${a}+`), op.put("b", `${a}+`)] });
    return [a, await textAt(tx, "b"), tx.attempt];
  };
  assert.deepEqual(await scene.until(client.transact(run)), [null, null, 1]);
  assert.deepEqual(await scene.until(client.transact(run)), ["null+", "null+", 1]);
});

test("transact: a transaction sees its own writes, and only the last write to each key is committed", async (scene) => {
  const { client, contents } = await setUp(scene);
  await scene.until(
    client.txn({ success: [op.put("b", "old"), op.put("c", "old"), op.put("d", "old")] }),
  );
  const run = async (tx: Tx) => {
    const before = textAt(tx, "b");
    tx.put("b", "first", { ttlMs: 2000 });
    tx.put("b", "new", { ignoreLease: true });
    tx.put("a", "new");
    tx.delete("c");
    const { kvs } = await tx.list({ to: "e" });
    return [
      await before,
      await textAt(tx, "b"),
      await textAt(tx, "c"),
      kvs.map((kv) => kv.keyText() + kv.text()),
    ];
  };
  assert.deepEqual(await scene.until(client.transact(run)), [
    "old",
    "new",
    null,
    ["anew", "bnew", "dold"],
  ]);
  assert.deepEqual(await contents(), ["a=new", "b=new", "d=old"]);
  await scene.runFor(3000);
  assert.deepEqual(await contents(), ["a=new", "d=old"]);
});

test("transact: when a read fails because of a compaction, the transaction restarts, even if the callback catches the error", async (scene) => {
  const { client, other, contents } = await setUp(scene);
  await scene.until(other.put("a", "1"));
  const run = async (tx: Tx): Promise<void> => {
    await tx.get("a");
    if (tx.attempt < 3) await other.compact((await other.put("b", "2")).revision);
    const b = textAt(tx, "b");
    tx.put("c", `${tx.attempt === 1 ? await b : await b.catch(() => "lost")} ${tx.attempt}`);
  };
  await scene.until(client.transact(run));
  assert.deepEqual(await contents(), ["a=1", "b=2", "c=2 3"]);
});

test("transact: when a commit's outcome is unknown, the transaction is not retried", async (scene) => {
  const { program, contents } = await setUp(scene);
  const { client } = program("sessionless", false);
  const run = async (tx: Tx): Promise<void> => {
    await increment(tx);
    if (tx.attempt > 1) return;
    scene.streams.block("n1", "sessionless");
    scene.after(4000, () => scene.streams.unblock("n1", "sessionless"));
  };
  await assert.rejects(scene.until(client.transact(run, { timeoutMs: 20_000 }), 30_000), {
    outcome: "unknown",
  });
  assert.deepEqual(await contents(), ["n=1"]);
});

test("transact: fails with `conflict` and names the key when maxAttempts or timeoutMs is reached", async (scene) => {
  const { client, other, contents } = await setUp(scene);
  const run = async (tx: Tx): Promise<void> => {
    await increment(tx);
    await other.put("n", "theirs");
  };
  const conflict = { code: "conflict", outcome: "notApplied" };
  await assert.rejects(scene.until(client.transact(run, { maxAttempts: 3 })), {
    ...conflict,
    message: /3 attempts.*"n".*maxAttempts/u,
  });
  await assert.rejects(scene.until(client.transact(run)), {
    ...conflict,
    message: /after \d\d attempts.*timeoutMs/u,
  });
  assert.deepEqual(await contents(), ["n=theirs"]);
});

test("transact: a timeout after a conflict is reported as `conflict`", async (scene) => {
  const { client, other, contents } = await setUp(scene);
  const sleep = (ms: number) => new Promise<void>((wake) => scene.after(ms, wake));
  const failsWithConflict = async (linger: (tx: Tx) => Promise<unknown>): Promise<void> => {
    const run = async (tx: Tx): Promise<void> => {
      await increment(tx);
      await other.put("n", "theirs");
      await linger(tx);
    };
    await assert.rejects(scene.until(client.transact(run, { timeoutMs: 5000 })), {
      code: "conflict",
      outcome: "notApplied",
    });
  };
  await failsWithConflict((tx) => sleep(tx.attempt === 1 ? 0 : 6000));
  let attempts = 0;
  // A third attempt could not finish.
  await failsWithConflict((tx) => {
    attempts = tx.attempt;
    return sleep(2000);
  });
  assert.equal(attempts, 2);
  await failsWithConflict(async (tx) => {
    if (tx.attempt === 1) return;
    scene.streams.block("n1", "app");
    await tx.get("unanswered");
  });
  assert.deepEqual(await contents(), ["n=theirs"]);
});

test("transact: a commit that times out has the outcome `unknown`, even after an earlier conflict", async (scene) => {
  const { client, other } = await setUp(scene);
  const run = async (tx: Tx): Promise<void> => {
    await increment(tx);
    if (tx.attempt === 1) await other.put("n", "5");
    else scene.streams.block("n1", "app");
  };
  await assert.rejects(scene.until(client.transact(run, { timeoutMs: 5000 })), {
    outcome: "unknown",
  });
});

test("transact: writes nothing if its function throws, hangs, is canceled or outlives the client", async (scene) => {
  const { client, contents } = await setUp(scene);
  const hang = (tx: Tx): Promise<void> => new Promise(() => tx.put("k", ""));
  const mine = new Error("out of stock");
  const fail = (tx: Tx): never => {
    tx.put("k", "");
    throw mine;
  };
  await assert.rejects(client.transact(fail), (error) => error === mine);
  await assert.rejects(scene.until(client.transact(hang)), {
    code: "timeout",
    outcome: "notApplied",
  });
  const controller = new AbortController();
  const canceled = client.transact(hang, { signal: controller.signal });
  controller.abort();
  await assert.rejects(canceled, { code: "canceled" });
  await assert.rejects(client.transact(fail, { signal: controller.signal }), {
    code: "canceled",
  });
  const closed = client.transact(hang);
  await client.close();
  await assert.rejects(closed, { code: "closed", outcome: "notApplied" });
  assert.deepEqual(await contents(), []);
});

test("transact: fails with `historyChanged` if the cluster is rebuilt between the read and the commit", async (scene) => {
  const { cluster, client, other } = await setUp(scene);
  await scene.until(client.put("n", "100"));
  let resume = (): void => undefined;
  const run = async (tx: Tx): Promise<void> => {
    await increment(tx);
    await new Promise<void>((resolve) => (resume = resolve));
  };
  const failed = assert.rejects(client.transact(run, { timeoutMs: 60_000 }), {
    code: "historyChanged",
  });
  await scene.runFor(100);
  cluster.rebuildEmpty();
  await scene.start(cluster);
  await scene.until(other.put("n", "1"));
  // Another request of the client is the first to meet the new lineage.
  await scene.until(client.get("n").catch(() => null));
  resume();
  await scene.until(failed);
  assert.equal((await scene.until(other.get("n"))).found?.text(), "1");
});

test("transact: exceeding a size limit or omitting an await fails with an explanatory error", async (scene) => {
  const { client, contents } = await setUp(scene);
  const attempt = (run: (tx: Tx) => unknown) => scene.until(client.transact(run));
  const putMany = (count: number, value: Uint8Array | string) => (tx: Tx) => {
    for (let at = 0; at < count; at++) tx.put(`k${at}`, value);
  };
  await assert.rejects(attempt(putMany(129, "")), {
    code: "tooManyOperations",
    message: /writes 129 keys, .* at most 128 .* raise the setting max-txn-ops/u,
  });
  await assert.rejects(attempt(putMany(2, Buffer.alloc(1_000_000))), {
    code: "tooLarge",
    message: /writes 2000004 bytes/u,
  });
  await attempt(putMany(128, ""));
  assert.equal(await attempt(async (tx) => (await tx.list(ALL_KEYS)).kvs.length), 128);
  await assert.rejects(
    attempt(async (tx) => tx.put("n", String((await tx.list(ALL_KEYS)).kvs.length))),
    { code: "tooManyOperations", message: /has read 129 keys and ranges/u },
  );
  const forgetful = (tx: Tx): void => {
    tx.put("half", "");
    increment(tx).catch(() => undefined);
  };
  await assert.rejects(attempt(forgetful), { code: "invalid", message: /await/u });
  const leaked = (await attempt((tx) => tx)) as Tx;
  assert.throws(() => leaked.put("n", ""), { code: "invalid", message: /already returned/u });
  await assert.rejects(client.transact({} as never), { code: "invalid" });
  assert.equal((await contents()).length, 128);
});
