import assert from "node:assert/strict";
import { test } from "node:test";

import { LocalQuorate } from "./local-quorate.ts";

test("quorate incr", async (t) => {
  const quorate = await LocalQuorate.prepare(t, 1);
  await quorate.up("-n", "1");
  const json = async (...words: string[]) =>
    JSON.parse(await quorate.succeed(...words, "-o", "json"));

  await t.test("prints the sum, also in a transaction", async () => {
    assert.equal(await quorate.succeed("incr", "n"), "1\n");
    assert.equal(await quorate.succeed("incr", "n", "--by", "-4"), "-3\n");
    assert.partialDeepStrictEqual(await json("incr", "n"), { value: "-2", created: false });
    assert.equal((await quorate.run(["txn"], "\nincr n --by 9\n\n\n")).stdout, "SUCCESS\n\n7\n");
  });

  await t.test(
    "leaves a text as it is, and refuses an amount that is no whole number",
    async () => {
      await quorate.succeed("put", "name", "ann");
      assert.match((await quorate.fail(1, "incr", "name", "--ttl", "1h")).stderr, /decimal/u);
      for (const by of ["1.5", "--1", "", "-"]) await quorate.fail(2, "incr", "n", `--by=${by}`);
      await quorate.fail(2, "incr", "n", "5");
      assert.equal(await quorate.succeed("get", "name"), "ann\n");
    },
  );

  await t.test(
    "--ttl gives a time to a key that is new or has none, and takes no lease",
    async () => {
      for (const key of ["window", "window", "n"]) {
        await quorate.succeed("incr", key, "--ttl", "1h");
      }
      assert.equal(await quorate.succeed("get", "window"), "2\n");
      assert.equal((await json("lease", "list")).leases.length, 0);
      for (const key of ["window", "n"]) {
        assert.ok("expiresAt" in (await json("get", key)), key);
      }
      assert.match((await quorate.fail(2, "incr", "n", "--ttl", "60ms")).stderr, /at least/u);
    },
  );
});
