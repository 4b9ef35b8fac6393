import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { QuorateClient } from "@quorate/client/lib";
import { LIMITS } from "@quorate/wire";

import { formatEndLine, formatHeaderLine, decodeRecord } from "../../src/transfer/record-line.ts";
import { LocalQuorate } from "./local-quorate.ts";

const HOUR_MS = 3_600_000;

function inHours(hours: number): string {
  // oxlint-disable-next-line no-restricted-properties -- An export's times are those of the real clock.
  return new Date(Date.now() + hours * HOUR_MS).toISOString();
}

function linesOf(records: readonly object[]): string {
  return records.map((record) => `${JSON.stringify({ value: "1", ...record })}\n`).join("");
}

function exportOf(records: readonly object[]): string {
  const header = formatHeaderLine({ revision: 1, prefix: Buffer.of() });
  return header + linesOf(records) + formatEndLine(records.length);
}

test("export and import of keys with a lease or a TTL", async (context) => {
  const quorate = await LocalQuorate.prepare(context, 1);
  await quorate.up("-n", "1");
  const endpoints = [`127.0.0.1:${quorate.basePort}`];
  const client = new QuorateClient({ endpoints, timeoutMs: 60_000 });
  context.after(() => client.close());
  const file = join(quorate.stateHome, "keys.ndjson");
  const leaseOf = async (key: string) => (await client.list(key)).kvs[0]?.lease;
  const state = async () => [(await client.list("x")).revision, await client.leases()];
  const hoursLeft = async (key: string): Promise<number> =>
    Math.round(((await client.expiresInMs(key)) ?? NaN) / HOUR_MS);

  await context.test("restores each key's end, and a rerun changes nothing", async () => {
    const lease = await client.grantLease(5 * HOUR_MS);
    await Promise.all(Array.from({ length: 300 }, (_, at) => client.put(`a/${at}`, "", { lease })));
    await client.put("a/ttl", "", { ttlMs: 2 * HOUR_MS });
    await quorate.succeed("export", file, "--prefix", "a/");
    await lease.revoke();
    const before = await state();
    assert.match(await quorate.succeed("import", file, "--dry-run"), /create 300 keys/u);
    assert.deepEqual(await state(), before);
    assert.equal(await quorate.succeed("import", file), "imported 300 keys; 1 already existed\n");
    assert.deepEqual([await leaseOf("a/299"), await hoursLeft("a/299")], [await leaseOf("a/0"), 5]);
    const after = await state();
    await quorate.succeed("import", file);
    assert.deepEqual(await state(), after);
  });

  const timeOf = async (key: string) => (await client.get(key)).found?.expiresAtMs;

  await context.test(
    "a key with a TTL keeps its exact time, in an export and in get's JSON",
    async () => {
      const expiresAt = new Date((await timeOf("a/ttl")) ?? NaN).toISOString();
      assert.ok(
        readFileSync(file, "utf8").includes(JSON.stringify({ key: "a/ttl", value: "", expiresAt })),
      );
      await quorate.succeed("import", file, "--into", "copy/");
      assert.match(await quorate.succeed("import", file, "--into", "copy/"), /^imported 0 /u);
      const lease = await leaseOf("a/ttl");
      const dump = `{"key":"${btoa("dump")}","value":"MQ==","lease":${BigInt.asIntN(64, BigInt(`0x${lease}`))}}`;
      await quorate.run(["import", "-"], `{"header":{"revision":2},"kvs":[${dump}]}`);
      await quorate.run(["import", "-"], linesOf([{ key: "record", lease, modRevision: "2" }]));
      for (const key of ["copy/a/ttl", "dump", "record"]) {
        assert.equal(await timeOf(key), Date.parse(expiresAt), key);
      }
      assert.deepEqual(await client.leases(), []);
    },
  );

  await context.test("a newer export carries a renewed lease's end to its keys", async () => {
    const endingIn = (hours: number) => ({
      key: "renewed",
      lease: "e1",
      expiresAt: inHours(hours),
    });
    const [older, newer] = [exportOf([endingIn(1)]), exportOf([endingIn(3)])];
    for (const into of ["", "e/"]) {
      const run = async (input: string, ...flags: string[]) =>
        (await quorate.run(["import", "-", "--into", into, ...flags], input)).stdout;
      await run(older);
      assert.match(await run(newer, "--dry-run"), /change 1 /u);
      assert.equal(await hoursLeft(`${into}renewed`), 1);
      assert.equal(await run(newer), "imported 1 keys\n");
      assert.equal(await hoursLeft(`${into}renewed`), 3);
      assert.equal(await run(newer), "imported 0 keys; 1 already existed\n");
    }
  });

  const imported = async (input: string, ...flags: string[]): Promise<string> => {
    const { code, stdout, stderr } = await quorate.run(["import", "-", ...flags], input);
    assert.equal(code, 0, stderr);
    return stdout;
  };

  await context.test("each key ends at its own time, whatever its lease", async () => {
    const taken = await client.grantLease(50 * HOUR_MS, { leaseId: "1" });
    const leases = ["1", "1", "1", undefined, "row-7"];
    for (const [format, hours] of [
      [linesOf, [9, 2, 20, 3, 4]],
      [exportOf, [2, 9, 7, 1, 30]],
    ] as const) {
      const rows = hours.map((left, at) => ({
        key: `f${at}`,
        lease: leases[at],
        expiresAt: inHours(left),
      }));
      assert.equal(await imported(format(rows)), "imported 5 keys\n");
      assert.deepEqual(await Promise.all(rows.map(({ key }) => hoursLeft(key))), hours);
    }
    await taken.revoke();
    await imported(linesOf([{ key: "f0" }]));
    await imported(linesOf([{ key: "f1", expiresAt: inHours(1) }]), "--leased");
    assert.deepEqual([await leaseOf("f0"), await leaseOf("f1")], [null, null]);
  });

  await context.test("repeated copies take no leases, and revoke none", async () => {
    const held = await client.grantLease(HOUR_MS);
    await client.put("g/0", "1", { lease: held });
    const before = (await client.leases()).length;
    for (const copy of [2, 3, 4]) {
      const rows = [0, 1, 2].map((at) => ({ key: `g/${at}`, expiresAt: inHours(copy + at) }));
      await imported(exportOf(copy === 2 ? [...rows, { ...rows[0], key: "g/stays" }] : rows));
    }
    assert.equal((await client.leases()).length, before);
    assert.deepEqual([await hoursLeft("g/stays"), await hoursLeft("g/2")], [2, 6]);
    await held.revoke();
  });

  await context.test("a key stays with the holder that still renews its lease", async () => {
    await using lease = await client.grantLease(5 * HOUR_MS);
    await client.put("h", "new", { lease });
    await imported(exportOf([{ key: "h", lease: lease.id, expiresAt: inHours(4) }]));
    assert.deepEqual([await leaseOf("h"), await quorate.succeed("get", "h")], [lease.id, "1\n"]);
  });

  await context.test(
    "more keys than a store has leases may each end at their own time",
    async () => {
      const length = LIMITS.leases.value + 1;
      const firstMs = Date.parse(inHours(1));
      const rows = Array.from({ length }, (_, at) => ({
        key: `j/${at}`,
        expiresAt: new Date(firstMs + at * 1001).toISOString(),
      }));
      assert.equal(await imported(linesOf(rows)), `imported ${length} keys\n`);
      assert.deepEqual([await timeOf("j/777"), await client.leases()], [firstMs + 777 * 1001, []]);
    },
  );

  await context.test("a key's last line wins, also if its time has passed", async () => {
    const expiresAt = inHours(-1);
    await imported(linesOf(["stored", "renewed", "again"].map((name) => ({ key: `l/${name}` }))));
    const input = linesOf([
      { key: "l/new", expiresAt: inHours(1) },
      { key: "l/new", expiresAt },
      { key: "l/stored", expiresAt },
      { key: "l/renewed", lease: "1f", expiresAt },
      { key: "l/absent", expiresAt },
      { key: "l/again", expiresAt },
      { key: "l/again" },
    ]);
    const before = await state();
    assert.match(
      await imported(input, "--dry-run"),
      /\ncreate l.new\ndelete l.new\ndelete l.stored\ndelete l.again\ncreate l.again\nwould create 2 keys, change 0, delete 3 and leave 0/u,
    );
    await imported(linesOf([{ key: "l/stored", expiresAt }]), "--if-absent");
    assert.deepEqual(await state(), before);
    const result: unknown = JSON.parse(await imported(input, "-o", "json"));
    assert.partialDeepStrictEqual(result, { written: 2, deleted: 3, unchanged: 0, leftOut: 2 });
    assert.equal(await quorate.succeed("ls", "l/"), "l/again\nl/renewed\n");
  });

  await context.test("an export has no lock, also when it is resumed", async () => {
    await using _lock = await client.lock("m/job");
    await client.put("m/a", "1");
    await client.put("m/z", "1");
    const whole = await quorate.succeed("export", "--prefix", "m/");
    assert.match(whole, /^.*\n.*"m.a".*\n.*"m.z".*\n.*"count":2\}\n$/u);
    writeFileSync(file, `${whole.split("\n", 2).join("\n")}\n`);
    await quorate.succeed("export", file, "--resume");
    assert.equal(readFileSync(file, "utf8"), whole);
  });

  await context.test("a script's rows are no locks, whatever their names", async () => {
    const rows = ["41", "694d8f1c2b3a4c05"].map((lease) => ({
      key: `k/${lease}`,
      lease,
      expiresAt: inHours(1),
    }));
    assert.equal(await imported(exportOf([]) + linesOf(rows)), "imported 2 keys\n");
  });

  await context.test("skips locks in every format, whatever their value", async () => {
    const lease = "694d8f1c2b3a4c05";
    const record = { key: `job/${lease}`, value: "ann", lease };
    const dump = `{"key":"${btoa(record.key)}","value":"MQ==","lease":${BigInt(`0x${lease}`)}}`;
    const before = await state();
    for (const [input = "", ...flags] of [
      [exportOf([{ ...record, expiresAt: "2099-01-01T00:00:00Z" }]), "--into", "x/"],
      [exportOf([record])],
      [exportOf([{ key: "job/7", lease: "7" }]), "--leased"],
      [linesOf([{ ...record, modRevision: "2" }]), "--leased"],
      [`{"header":{"revision":2},"kvs":[${dump}]}`, "--leased"],
    ]) {
      const { stdout } = await quorate.run(["import", "-", "-o", "json", ...flags], input);
      const notes = ["skipped 1 key of locks and elections"];
      assert.partialDeepStrictEqual(JSON.parse(stdout), { written: 0, leftOut: 1, notes });
    }
    assert.deepEqual(await state(), before);
  });

  await context.test("skips what has expired, and grants no lease for a skipped key", async () => {
    const lease = await client.grantLease(HOUR_MS);
    const { revision } = await client.put("b/ended", "", { lease });
    await lease.revoke();
    const ended = await quorate.succeed("export", "--prefix", "b/", "--rev", String(revision));
    const expiresAt = "2099-01-01T00:00:00Z";
    const input = ended + exportOf([{ key: "a/ttl", lease: "b1", expiresAt }]);
    const before = await state();
    const { stdout } = await quorate.run(["import", "-", "--if-absent", "-o", "json"], input);
    assert.partialDeepStrictEqual(JSON.parse(stdout), { written: 0, unchanged: 1, leftOut: 1 });
    assert.deepEqual(await state(), before);
  });

  await context.test("a lease without a time needs a flag, and nothing is written", async () => {
    const plain = Array.from({ length: 300 }, (_, at) => ({ key: `c/${at}` }));
    const old = exportOf([...plain, { key: "d", lease: "1f" }]);
    const etcd = '{"header":{"revision":2},"kvs":[{"key":"ZA==","value":"MQ==","lease":31}]}';
    const consul = '[{"key":"d","flags":0,"value":"MQ==","session":"s"}]';
    const before = await state();
    for (const input of [etcd, consul, old]) {
      writeFileSync(file, input);
      for (const words of [["-"], [file], [file, "--dry-run"]]) {
        const { code, stderr } = await quorate.run(["import", ...words], input);
        assert.equal(code, 2);
        assert.match(stderr, /"d" had a lease.*--leased.*--skip-leased/su);
      }
    }
    await quorate.fail(2, "import", file, "--leased", "--skip-leased");
    assert.deepEqual(await state(), before);
    await quorate.succeed("import", file, "--prefix", "c/1");
    await quorate.succeed("import", file, "--from-line", "303");
    await quorate.succeed("import", file, "--skip-leased");
    assert.deepEqual([await leaseOf("c/299"), await leaseOf("d")], [null, undefined]);
    await quorate.succeed("import", file, "--leased");
    assert.equal(await leaseOf("d"), null);
  });

  await context.test("refuses an end that is not a time with a zone, or is too late", async () => {
    for (const fields of [
      { lease: "1f", expiresAt: "2099-01-01T00:00:00" },
      { lease: "1f", expiresAt: "2099-02-30T00:00:00Z" },
      { lease: "1f", expiresAt: "9999-12-31T00:00:00Z" },
      { lease: "1f", expiresAt: 4_000_000_000 },
    ]) {
      const { code, stderr } = await quorate.run(
        ["import", "-"],
        exportOf([{ key: "e", ...fields }]),
      );
      assert.deepEqual([code, stderr.includes("expiresAt")], [2, true]);
    }
  });
});

test("import: a document's unordered keys are all compared, and one transaction keeps their order", async (context) => {
  const quorate = await LocalQuorate.prepare(context, 1);
  await quorate.up("-n", "1");
  const imported = async (input: string) => (await quorate.run(["import", "-"], input)).stdout;
  await imported("Z=1\nA=2\nM=3\n");
  const changes = await quorate.succeed("history", "", "--prefix");
  assert.deepEqual(changes.match(/\b[AMZ]\b/gu), ["M", "A", "Z"]);
  const rows = Array.from({ length: 1000 }, (_, at) => ({ key: `${at % 7}/${at}`, value: "1" }));
  const document = JSON.stringify(Object.fromEntries(rows.map(({ key }) => [key, "1"])));
  await imported(document);
  for (const input of [document, linesOf(rows)]) {
    await quorate.succeed("put", "3/500", "changed");
    await quorate.succeed("del", "6/6");
    assert.match(await imported(input), /imported 2 keys; 998 already existed/u);
  }
});

test("import: a lease's end may have an offset or a space", () => {
  for (const expiresAt of [
    "2027-02-28T23:30:00Z",
    "2027-02-28 23:30:00.000000+00",
    "2027-03-01T00:30:00+01:00",
    "2027-02-28 18:00:00 -0530",
  ]) {
    const { expiresAtMs } = decodeRecord({ key: "a", value: "", lease: "1f", expiresAt });
    assert.equal(expiresAtMs, Date.UTC(2027, 1, 28, 23, 30), expiresAt);
  }
});

test("a user with rights to some prefixes can resume an export and repeat an import", async (context) => {
  const quorate = await LocalQuorate.prepare(context, 1);
  await quorate.up("-n", "1", "--secure");
  const [credentials, file] = [join(quorate.stateHome, "creds"), join(quorate.stateHome, "keys")];
  const rights = ["--readwrite", "a/", "--readwrite", "z/"];
  await quorate.succeed("user", "add", "shop", ...rights, "--out", credentials);
  const asShop = (...words: string[]) => quorate.succeed("--credentials", credentials, ...words);
  await quorate.succeed("put", "a/1", "1", "--ttl", "1h");
  await quorate.succeed("put", "a/2", "2", "--ttl", "1h");

  await asShop("export", file, "--prefix", "a/");
  writeFileSync(file, `${readFileSync(file, "utf8").split("\n", 2).join("\n")}\n`);
  await asShop("export", file, "--resume");
  assert.equal(await asShop("import", file, "--into", "z/"), "imported 2 keys\n");
  assert.equal(await asShop("import", file), "imported 0 keys; 2 already existed\n");

  // One of the administrator's keys has the same time as a key that this user cannot read.
  const rows = ["a/4", "a/5", "m/6"].map((key, at) => ({
    key,
    expiresAt: inHours(at > 0 ? 2 : 1),
  }));
  await quorate.run(["import", "-"], linesOf(rows));
  writeFileSync(file, linesOf(["a/4", "a/5"].map((key) => ({ key, expiresAt: inHours(3) }))));
  assert.equal(await asShop("import", file), "imported 2 keys\n");

  writeFileSync(file, exportOf([{ key: "a/3" }, { key: "z/3" }]));
  await asShop("import", file);
  assert.equal(await asShop("import", file), "imported 0 keys; 2 already existed\n");
});
