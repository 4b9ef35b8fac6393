import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { LocalQuorate } from "./local-quorate.ts";

test("the key-value commands accept etcdctl's arguments and match its output", async (context) => {
  const quorate = await LocalQuorate.prepare(context, 1);
  await quorate.up("-n", "1");
  /** Runs a command line of words without blanks; returns what it printed. */
  const run = (line: string): Promise<string> => quorate.succeed(...line.split(" "));
  const json = async (line: string): Promise<unknown> =>
    JSON.parse(await run(`${line} -o json`)) as unknown;

  await context.test(
    "get: prints only the value for a single key, and keys with values for a range",
    async () => {
      for (const [at, key] of ["a", "b", "c", "d"].entries()) await run(`put ${key} ${9 - at}`);
      assert.equal(await run("get a"), "9\n");
      assert.equal(await run("get a c"), "a\n9\nb\n8\n");
      assert.equal(await run("get c --from-key"), "c\n7\nd\n6\n");
      assert.equal(await quorate.succeed("get", "", "--prefix", "--limit", "1"), "a\n9\n");
      assert.equal(await run("get none --prefix"), "");
      assert.equal(await run("get a c --keys-only"), "a\n\nb\n\n");
      assert.equal(await run("get a c --print-value-only --consistency s"), "9\n8\n");
      assert.equal(await run("get a --from-key --count-only"), "4\n");
      assert.equal(await run("get a --from-key --sort-by VALUE --limit 1"), "d\n6\n");
      assert.equal(await run("get a --from-key --order DESCEND --limit 1"), "d\n6\n");
      await quorate.fail(2, "get", "a", "c", "--prefix");
      await quorate.fail(2, "get", "a", "--sort-by", "size");
    },
  );

  await context.test(
    "-w, --hex and --command-timeout are accepted before or after the command name",
    async () => {
      assert.equal(
        await run("-w json --command-timeout=20s get a c"),
        await run("get a c -o json"),
      );
      assert.equal(await run("get a -o json --write-out=simple"), "9\n");
      assert.equal(await run("get a --hex"), "\\x39\n");
      assert.equal(await run("--hex get a b"), "\\x61\n\\x39\n");
    },
  );

  await context.test(
    "get --rev: returns an old value until its revision is compacted",
    async () => {
      await run("put a new");
      assert.equal(await run("get a --rev 4"), "9\n");
      assert.deepEqual(await json("get a b --rev 4"), {
        apiVersion: "quorate/v1",
        kind: "RangeResult",
        revision: "5",
        count: 1,
        more: false,
        kvs: [
          {
            key: "a",
            value: "9",
            createRevision: "1",
            modRevision: "1",
            version: "1",
            lease: null,
          },
        ],
        ageMs: 0,
      });
      assert.equal(await run("compact 5"), "compacted revision 5\n");
      const { stderr } = await quorate.fail(1, "get", "a", "--rev", "4");
      assert.match(stderr, /the oldest that can be read is 5/u);
      await quorate.fail(1, "get", "a", "--rev", "6");
      await quorate.fail(3, "get", "none", "--rev", "5");
    },
  );

  await context.test(
    "put: reads the value from a file or stdin, and prints the previous value with --prev-kv",
    async () => {
      assert.equal(await run("put a 2 --prev-kv"), "OK\na\nnew\n");
      assert.equal(await run("put e 1 --prev-kv"), "OK\n");
      const file = join(quorate.stateHome, "value");
      writeFileSync(file, "\u{FEFF}x\r\n");
      await run(`put f --file ${file}`);
      assert.equal(await run("get f --value-only"), "\u{FEFF}x\r\n");
      assert.equal((await quorate.run(["put", "f"], "from stdin")).code, 0);
      await run("put f --ignore-value");
      assert.equal(await run("get f"), "from stdin\n");
      await quorate.fail(3, "put", "none", "--ignore-value");
      await quorate.fail(3, "put", "f", "--file", `${file}.none`);
      await quorate.fail(2, "put", "f", "x", "--file", file);
      await quorate.fail(3, "put", "f", "x", "--lease", "1f");
    },
  );

  await context.test(
    "export and import: the --prefix, --leased and --if-absent options control which keys are copied",
    async () => {
      const { id } = (await json("lease grant 60")) as { id: string };
      await run(`put t/leased 1 --lease ${id}`);
      await run("put t/plain 2");
      const file = join(quorate.stateHome, "t.ndjson");
      assert.match(
        await run(`export ${file} --prefix t/`),
        /^exported 2 keys at revision \d+ to /u,
      );
      assert.match(
        readFileSync(file, "utf8"),
        /"key":"t\/leased","value":"1","lease":"\w+","expi/mu,
      );
      await run("put t/plain 3");
      assert.equal(await run(`import ${file} --if-absent`), "imported 0 keys; 2 already existed\n");
      assert.equal(await run(`import ${file} --prefix t/l --skip-leased`), "imported 0 keys\n");
      assert.equal(await run(`import ${file} --from-line 4`), "imported 0 keys\n");
      assert.equal(await run("get t/plain"), "3\n");
      assert.equal(await run(`import ${file} --leased`), "imported 2 keys\n");
      await run(`lease revoke ${id}`);
      assert.equal(await run("get t/ --prefix"), "t/leased\n1\nt/plain\n2\n");
      await run("del t/ --prefix");
      await quorate.fail(3, "lease", "revoke", id);
      await quorate.fail(2, "export", "--resume");
      await quorate.fail(2, "export", file, "--resume", "--prefix", "u/");
      writeFileSync(file, "no export\n");
      await quorate.fail(2, "export", file, "--resume");
    },
  );

  await context.test("bench: counts requests, and deletes its own keys only", async () => {
    const few = "--total 40 --clients 4 --conns 2";
    for (const workload of ["put", "get", "mixed", "put --rate 400"]) {
      const result = (await json(`bench ${workload} ${few}`)) as Record<string, number>;
      assert.deepEqual([result["requests"], result["failed"]], [40, 0], workload);
      assert.ok((result["p50Us"] ?? 0) > 0 && (result["p50Us"] ?? 0) <= (result["maxUs"] ?? 0));
    }
    assert.match(await run(`bench watch --total 5 --watchers 3`), /delivery to watchers/u);
    assert.equal(await run("ls bench/"), "");
    await run("put bench/mine 1");
    const { stderr } = await quorate.fail(7, "bench", "put", "--total", "1");
    assert.match(stderr, /1 keys that begin with "bench\/"/u);
    assert.equal(await run("get bench/mine"), "1\n");
    await run("del bench/mine");
    await quorate.fail(2, "bench", "put", "--key-size", "7");
    assert.match((await quorate.fail(1, "bench", "failover")).stderr, /no majority/u);
  });

  await context.test("del and ls: delete and list key ranges", async () => {
    await quorate.succeed("put", "k\u{202e}", "2");
    assert.equal(await run("ls"), "a\nb\nc\nd\ne\nf\nk\u{202e}\n");
    const line = '{"apiVersion":"quorate/v1","kind":"Key","key":"k\\u202e"}\n';
    assert.equal(await run("ls k -o json"), line);
    assert.equal(await run("del a --prev-kv"), "1\na\n2\n");
    assert.equal(await run("del a"), "deleted 0\n");
    for (const slip of [
      ["b", "d"],
      ["b", "--range"],
      ["", "--from-key"],
      ["", "d", "--range"],
    ]) {
      await quorate.fail(2, "del", ...slip);
    }
    assert.equal(await run("del b d --range --prev-kv"), "2\nb\n8\nc\n7\n");
    await quorate.fail(2, "del", "b", "d", "--range", "--if-rev", "1");
    await quorate.fail(2, "del", "d", "--from-key", "--in-parts", "--prev-kv");
    assert.equal(await run("del d --from-key --in-parts"), "4\n");
    assert.equal(await run("ls"), "");
  });
});
