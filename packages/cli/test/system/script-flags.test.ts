import assert from "node:assert/strict";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { test, type TestContext } from "node:test";

import { QuorateClient } from "@quorate/client/lib";
import { asTtlLeaseId } from "@quorate/wire";
import { until } from "@quorate/testkit/eventually";

import { LocalQuorate } from "./local-quorate.ts";
import { ManualShell } from "./manual-shell.ts";
import { blocksOf } from "./manual.ts";

const HOUR_MS = 3_600_000;

async function oneNode(context: TestContext) {
  const quorate = await LocalQuorate.prepare(context, 1);
  await quorate.up("-n", "1");
  const endpoints = [`127.0.0.1:${quorate.basePort}`];
  const client = new QuorateClient({ endpoints, timeoutMs: 60_000 });
  context.after(() => client.close());
  const leaseCount = async (): Promise<number> =>
    Number((await quorate.succeed("lease", "list")).split(" ")[1]);
  return { quorate, client, leaseCount };
}

/** Returns a function that ends the limit of a `--wait 1h` in this process. */
function manualLimit(context: TestContext): () => void {
  const limit = new AbortController();
  const timeout = AbortSignal.timeout.bind(AbortSignal);
  context.mock.method(AbortSignal, "timeout", (ms: number) =>
    ms === HOUR_MS ? limit.signal : timeout(ms),
  );
  return () => limit.abort();
}

test("lock --wait", async (context) => {
  const { quorate, client, leaseCount } = await oneNode(context);
  const ran = join(quorate.stateHome, "ran");
  const queueLength = async (): Promise<number> => (await client.list({ prefix: "l/" })).kvs.length;
  const queued = (): Promise<void> => until("a waiter", async () => (await queueLength()) === 2);
  const hold = () => client.lock("l", { ttlMs: HOUR_MS });
  const lock = (wait: string, ...flags: string[]) =>
    quorate.run(["lock", "l", "--wait", wait, ...flags, "--", "touch", ran]);

  await context.test("takes a free lock however short the limit and the TTL are", async () => {
    for (const wait of ["0", "0s", "1ms"]) {
      assert.equal((await lock(wait, "--ttl", "1")).code, 0);
      rmSync(ran);
    }
    assert.equal((await lock("soon")).code, 2);
  });

  await context.test("reads a bare number as seconds, and quotes a bad one as typed", async () => {
    for (const wait of ["5", "0.5"]) {
      assert.equal((await lock(wait)).code, 0);
      rmSync(ran);
    }
    for (const wait of ["1.2.3", ".5", "5."]) {
      const { code, stderr } = await lock(wait);
      assert.equal(code, 2);
      assert.ok(stderr.includes(`"${wait}" is not a duration`), stderr);
    }
  });

  await context.test("gives up on a held lock, and leaves no key and no lease", async (inner) => {
    await using _ = await hold();
    const expire = manualLimit(inner);
    const waiter = lock("1h", "-o", "json");
    await queued();
    expire();
    for (const { code, stdout, stderr } of [await waiter, await lock("0", "-o", "json")]) {
      assert.deepEqual([code, stdout], [8, ""]);
      assert.partialDeepStrictEqual(JSON.parse(stderr), {
        code: "checkFailed",
        exitCode: 8,
        what: `the lock "l" is held by another client: ${hostname().slice(0, 56)}:${process.pid}`,
      });
    }
    assert.deepEqual([existsSync(ran), await queueLength(), await leaseCount()], [false, 1, 1]);
  });

  await context.test("gets a lock that is released in time, and spares the job", async (inner) => {
    const held = await hold();
    const expire = manualLimit(inner);
    const job = `touch ${ran}; while [ -e ${ran} ]; do sleep 0.05; done; exit 42`;
    const waiter = quorate.run(["lock", "l", "--wait", "1h", "--", "sh", "-c", job]);
    await queued();
    await held.release();
    await until("the job", () => existsSync(ran));
    expire();
    assert.equal(await client.tryLock("l"), null);
    rmSync(ran);
    assert.equal((await waiter).code, 42);
  });

  await context.test("is refused inside a command without --, like the other flags", async () => {
    const echo = async (...words: string[]): Promise<unknown[]> => {
      const { code, stdout } = await quorate.runApart(["lock", "l", ...words]);
      return [code, stdout];
    };
    assert.deepEqual(await echo("--wait", "30", "--", "echo", "--wait"), [0, "--wait\n"]);
    assert.deepEqual(await echo("echo", "a", "--wait", "0"), [2, ""]);
    const unknown = await quorate.fail(2, "lock", "l", "--wiat", "0", "--", "true");
    assert.match(unknown.stderr, /^error: unknown option '--wiat'/u);
  });

  await context.test("reports a lost cluster as unreachable, not as a held lock", async (inner) => {
    await hold();
    const expire = manualLimit(inner);
    const waiter = lock("1h");
    await queued();
    await quorate.succeed("kill", "n1");
    expire();
    const { code, stderr } = await waiter;
    assert.equal(code, 4, stderr);
    assert.equal((await lock("0", "--timeout", "200ms")).code, 4);
    assert.equal(existsSync(ran), false);
  });
});

test("put refuses an empty input, unless it is a file", async (context) => {
  const { quorate } = await oneNode(context);
  await quorate.succeed("put", "k", "old");
  for (const words of [[], ["-"], ["--file", "-"], ["--file", "/dev/null"], ["--ttl", "1h"]]) {
    assert.match((await quorate.fail(2, "put", "k", ...words)).stderr, /put KEY ""/u);
  }
  assert.equal(await quorate.succeed("get", "k"), "old\n");
  assert.equal((await quorate.run(["put", "k"], "\n")).code, 0);
  const file = join(quorate.stateHome, "empty");
  writeFileSync(file, "");
  await quorate.succeed("put", "a", "--file", file);
  await quorate.succeed("put", "k", "");
  assert.equal(await quorate.succeed("get", "k"), await quorate.succeed("get", "a"));
});

test("lease refuses to revoke or renew a key's expiry time, or a lease that keys with a TTL share", async (context) => {
  const { quorate, client } = await oneNode(context);
  const shared = await client.grantLease(HOUR_MS, { leaseId: asTtlLeaseId("1"), keepAlive: false });
  await client.put("shared", "", { lease: shared });
  await quorate.succeed("put", "timed", "", "--ttl", "1h");
  const time = (await client.list("timed")).kvs[0]?.lease ?? assert.fail("no id");
  for (const id of [shared.id, time]) {
    assert.match((await quorate.fail(1, "lease", "revoke", id)).stderr, /del KEY/u);
    assert.match((await quorate.fail(1, "lease", "keep-alive", id, "--once")).stderr, /--ttl/u);
  }
  await quorate.fail(1, "lease", "revoke", time, "--force");
  assert.match(await quorate.succeed("lease", "ttl", shared.id, "--keys"), /\[shared\]/u);
  await quorate.succeed("lease", "revoke", shared.id, "--force");
  assert.equal(await quorate.succeed("ls"), "timed\n");
});

test("put --ttl", async (context) => {
  const { quorate, client, leaseCount } = await oneNode(context);
  const minutesLeft = async (key: string): Promise<number> =>
    Math.ceil(((await client.expiresInMs(key)) ?? NaN) / 600_000) * 10;
  const json = async (...words: string[]) =>
    JSON.parse(await quorate.succeed(...words, "-o", "json")) as Record<string, unknown>;

  await context.test("obeys conditions, and takes no lease", async () => {
    const revision = String(
      (await json("put", "k", "a", "--ttl", "1h", "--if-absent"))["revision"],
    );
    await quorate.fail(7, "put", "k", "b", "--ttl", "2h", "--if-absent");
    await quorate.fail(7, "put", "k", "b", "--ttl", "2h", "--if-rev", `${revision}0`);
    assert.equal(await minutesLeft("k"), 60);
    await quorate.succeed("put", "k", "b", "--ttl", "600", "--if-rev", revision);
    await quorate.run(["txn"], "\nput t 1 --ttl 1h\nincr n --ttl 2h\n");
    assert.deepEqual(await Promise.all(["k", "t", "n"].map(minutesLeft)), [10, 60, 120]);
    assert.equal(await leaseCount(), 0);
  });

  await context.test(
    "JSON shows the time, which --keep-ttl keeps and --ignore-value removes",
    async () => {
      const expiresAt = new Date((await client.get("k")).found?.expiresAtMs ?? NaN).toISOString();
      await quorate.succeed("put", "k", "c", "--keep-ttl");
      assert.partialDeepStrictEqual(await json("get", "k"), { value: "c", expiresAt });
      assert.partialDeepStrictEqual(await json("get", "k", "--prefix"), { kvs: [{ expiresAt }] });
      await quorate.fail(3, "put", "missing", "c", "--keep-ttl");
      await quorate.succeed("put", "k", "--ignore-value");
      assert.ok(!("expiresAt" in (await json("get", "k"))));
    },
  );

  await context.test(
    "a second is raised to the minimum, and watch and history name the expiry",
    async () => {
      const revision = String((await json("put", "short", "", "--ttl", "1"))["revision"]);
      const job = ["sh", "-c", 'test -z "$QUORATE_WATCH_REASON"'];
      const { stdout } = await quorate.run([
        "watch",
        "short",
        "--rev",
        revision,
        "-o",
        "json",
        "--",
        ...job,
      ]);
      assert.match(stdout, /"type":"put","kv".*\n.*"type":"delete","reason":"expired"/u);
      assert.match(await quorate.succeed("history", "short"), /\(expired\)\tdelete/u);
      assert.equal((await json("history", "short", "--limit", "1"))["reason"], "expired");
    },
  );

  await context.test("refuses a TTL of 0 or 6M, and a second choice of lease", async () => {
    for (const flags of [
      ["0"],
      ["6M"],
      ["1h", "--lease", "1f"],
      ["1h", "--ignore-lease"],
      ["1h", "--keep-ttl"],
      ["9000000000"],
    ]) {
      await quorate.fail(2, "put", "k", "c", "--ttl", ...flags);
    }
  });

  await context.test("the manual's cron line runs its job once for each period", async (inner) => {
    const shell = new ManualShell(inner, quorate);
    const [crontab = ""] = blocksOf("docs/guides/recipes.md", "crontab");
    const line = /^5 \* \* \* \* (.*)$/mu.exec(crontab)?.[1] ?? assert.fail("no cron line");
    assert.doesNotMatch(line, /[^\\]%/u);
    shell.addProgram("make-report", "date >> runs");
    for (const period of ["first", "second"]) {
      shell.addProgram("date", `echo ${period}`);
      const threeHosts = `for host in 1 2 3; do (${line.replaceAll("\\%", "%")}) & done; wait`;
      assert.deepEqual(await shell.run(threeHosts), { code: 0, stdout: "", stderr: "" });
    }
    assert.equal(readFileSync(join(shell.folder, "runs"), "utf8"), "first\nsecond\n");
  });
});
