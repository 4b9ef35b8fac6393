import assert from "node:assert/strict";
import { hostname } from "node:os";
import { Readable } from "node:stream";
import { test } from "node:test";

import { listFolders, QuorateClient } from "@quorate/client/lib";
import { eventually, until } from "@quorate/testkit/eventually";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import type { BusyClient } from "@quorate/wire";

import { startCluster } from "../../../node/src/embedding/start-cluster.ts";
import { lookUp } from "../../src/dash/controls/lookups.ts";
import { driven } from "../dash/driven.ts";
import { runIsolated, TODAY } from "./run-here.ts";

test("an operator sees what is in the store, and who is using it", async (context) => {
  await using cluster = await startCluster({ size: 3, etcd: true });
  const { endpoints, etcdEndpoints = [] } = cluster;
  await using client = new QuorateClient({ endpoints, timeoutMs: 30_000 });
  const flags = ["--endpoints", endpoints.join(), "--timeout", "30s"];
  const run = (line: string, input = "") =>
    runIsolated(context, [...flags, ...line.split(" ")], {}, input);
  const succeed = async (line: string, input = ""): Promise<string> => {
    const { code, stdout, stderr } = await run(line, input);
    assert.equal(code, 0, stderr);
    return stdout;
  };
  const linesOf = (pairs: readonly (readonly [unknown, string])[]): string =>
    pairs.map(([key, value]) => `${JSON.stringify({ key, value })}\n`).join("");
  const many = Array.from({ length: 2500 }, (_, at) => [`cache/s/${1000 + at}`, "x"] as const);
  const binary = { base64: Buffer.from("\xff/\x1b", "latin1").toString("base64") };
  await succeed(
    "import -",
    linesOf([
      ...many,
      ["big/a/1", "y".repeat(50_000)],
      ["big/b", "z"],
      ["top", "z"],
      [binary, "z"],
    ]),
  );

  await context.test("ls folds keys, and sorts by size", async () => {
    assert.equal(await succeed("ls --depth 1"), "2\tbig/\n2500\tcache/\n1\ttop\n1\t\ufffd/\n");
    assert.equal(await succeed("ls big --depth 2"), "1\tbig/a/\n1\tbig/b\n");
    assert.equal(
      await succeed("ls --depth 1 --sizes"),
      "2\t50013\tbig/\n2500\t32500\tcache/\n1\t4\ttop\n1\t4\t\ufffd/\n",
    );
    assert.match(
      await succeed("ls c --depth 1 --sizes -o table"),
      /^ +KEYS +SIZE +NAME\n +2,500 +32 KiB +cache\/\n$/u,
    );
    assert.equal((await succeed("ls --sizes")).split("\n").length, 2505);
    const { revision } = await client.get("top");
    assert.deepEqual(JSON.parse(await succeed("ls c --depth 1 --sizes -o json")), {
      apiVersion: "quorate/v1",
      kind: "Folder",
      key: "cache/",
      keyCount: "2500",
      sizeBytes: "32500",
      revision: String(revision),
    });
    assert.equal(await succeed("ls none/ --depth 1"), "");
    assert.equal((await run("ls --depth 0")).code, 2);
  });

  await context.test("a listing of several pages is of one revision", async () => {
    const names: string[] = [];
    for await (const { name } of listFolders(client, Buffer.from("cache/s/"), { depth: 1 })) {
      if (names.push(Buffer.from(name).toString()) === 1) await client.put("cache/s/new", "");
    }
    assert.deepEqual(
      names,
      many.map(([key]) => key),
    );
    await client.delete("cache/s/new");
  });

  await context.test("status shows the store's size, and get of a folder suggests ls", async () => {
    assert.match(
      (await run("status")).stderr,
      /the store has 2,504 keys, and uses \d+ KiB of its quota of /u,
    );
    assert.match((await run("get big/")).stderr, /quorate .*ls --depth 1 big\//u);
    assert.doesNotMatch((await run("get none")).stderr, / ls /u);
  });

  await context.test(
    "the dashboard folds keys that overflow it, and opens and leaves folders",
    async () => {
      const { dashboard, press, screen } = driven();
      const show = async (...keys: string[]): Promise<string> => {
        const { ui, selected, lookups } = press(...keys);
        assert.ok(selected !== null);
        const node = { ...selected, address: endpoints[0] ?? "" };
        dashboard.setLookups(await lookUp(client, ui, node, lookups));
        return screen();
      };
      assert.match(
        await show("5"),
        /▸ big\/ +\(2 keys\).*\n.*cache\/ +\(2,500 keys\).*\n.*top .* z/u,
      );
      assert.match(await show("enter"), /▸ big\/a\/1 .*\n.* big\/b /u);
      assert.match(await show("escape"), /▸ big\/ /u);
      assert.match(await show("down", "enter"), /▸ cache\/s\/ +\(2,500 keys\)/u);
      assert.match(await show("enter"), /▸ cache\/s\/1000 /u);
      assert.match(await show("escape"), /▸ cache\/s\/ /u);
      assert.match(await show("escape"), /▸ cache\/ /u);
      assert.match(await show("down", "down", "enter"), /▸ \\xff\/\\x1b /u);
    },
  );

  await context.test("a lock names its holder, and one without a name still excludes", async () => {
    const processName = `${hostname().slice(0, 56)}:${process.pid}`;
    await using named = new QuorateClient({ endpoints, clientName: "billing\x1b[2J" });
    await using _own = await client.namespace("n/").lock("l");
    assert.equal(Buffer.from((await client.leader("n/l"))?.value ?? []).toString(), processName);
    const held = await named.lock("l");
    assert.match(
      (await run("lock l --wait 0")).stderr,
      /held by another client: billing\\x1b\[2J\n/u,
    );
    let notes = "";
    const waiter = TODAY([...flags, "lock", "l", "--", "true"], {
      environment: { XDG_STATE_HOME: temporaryFolder(context), PATH: process.env["PATH"] },
      commandPrefix: "quorate",
      scriptPath: "",
      stdin: Readable.from([]),
      stdout: { write: () => true },
      stderr: { write: (text) => (notes += String(text)) },
      interrupts: {
        enableGracefulStop: () => new AbortController().signal,
        removeHandlers: () => undefined,
      },
    });
    await until("the waiter's note", () => notes !== "");
    await held.release();
    assert.equal(await waiter, 0);
    assert.equal(notes, 'waiting for the lock "l", which is held by billing\\x1b[2J\n');
    await using lease = await client.grantLease(60_000);
    await client.put(`l/${lease.id}`, "", { lease });
    const refusal = await run("lock l --wait 0");
    assert.equal(refusal.code, 8);
    assert.ok(refusal.stderr.includes(`the owner of the key "l/${lease.id}"`), refusal.stderr);
  });

  await context.test(
    "why slow names the clients of both APIs, each on the node that it uses",
    async () => {
      await using flooder = new QuorateClient({ endpoints, clientName: "sync\x1b[31m" });
      // Requests are forgotten after some seconds, so each attempt sends them anew.
      await until("the flooder's row", async () => {
        await Promise.all(Array.from({ length: 500 }, () => flooder.list({ prefix: "top" })));
        return /NODE\n +[\d,]+ +Range +sync\\x1b\[31m +- +127\.0\.0\.1:\d+ +n\d/u.test(
          await succeed("why slow"),
        );
      });
      const etcdRows = await eventually("a row of etcd's API on each node", async () => {
        // Two of these members forward the puts to the leader, which must not count them again.
        const put = { method: "POST", body: '{"key":"ZQ=="}' };
        const urls = etcdEndpoints.flatMap((url) => Array<string>(40).fill(`${url}/v3/kv/put`));
        await Promise.all(urls.map(async (url) => (await fetch(url, put)).text()));
        const clients: BusyClient[] = JSON.parse(await succeed("why slow -o json")).clients;
        const rows = clients.filter(({ name }) => name === "etcd").map(({ request }) => request);
        return rows.length >= 3 ? rows : null;
      });
      assert.deepEqual(etcdRows, ["etcd.Put", "etcd.Put", "etcd.Put"]);
    },
  );

  await context.test("import moves keys to another prefix, after showing the diff", async () => {
    const staging = linesOf([
      ["stage/db", "a\nnew"],
      ["stage/more", "1"],
      ["stage/same", "1"],
    ]);
    await succeed(
      "import -",
      linesOf([
        ["prod/db", "a\nold"],
        ["prod/same", "1"],
      ]),
    );
    const copy = "import - --strip-prefix stage/ --into prod/";
    const plan = await succeed(`${copy} --dry-run --diff`, staging);
    assert.deepEqual(plan.split("\n").slice(1, -2), [
      "change prod/db",
      "  a",
      "- old",
      "+ new",
      "create prod/more",
      "+ 1",
      "leave  prod/same",
    ]);
    assert.deepEqual(JSON.parse(await succeed(`${copy} --dry-run --diff -o json`, staging)).keys, [
      { key: "prod/db", action: "change", value: "a\nnew", prevValue: "a\nold" },
      { key: "prod/more", action: "create", value: "1", prevValue: null },
      { key: "prod/same", action: "leave" },
    ]);
    const { revision } = await client.get("top");
    const withStranger = staging + linesOf([["other", "1"]]);
    for (const [line, input, error] of [
      [copy, withStranger, /the key "other" does not begin with --strip-prefix "stage\/"/u],
      [`${copy} --diff`, staging, /--diff needs --dry-run/u],
      ["import - --strip-prefix stage/db --prefix stage/db", staging, /leaves nothing/u],
      [
        `import ${etcdEndpoints[0]} --strip-prefix big/ --into copy/`,
        "",
        /a key of etcd does not/u,
      ],
    ] as const) {
      const { code, stderr } = await run(line, input);
      assert.equal(code, 2, line);
      assert.match(stderr, error);
    }
    assert.equal((await client.get("top")).revision, revision);
    await succeed(`${copy} --prefix stage/`, withStranger);
    assert.equal(
      await succeed("get prod/ --prefix"),
      "prod/db\na\nnew\nprod/more\n1\nprod/same\n1\n",
    );
    await succeed(`import ${etcdEndpoints[0]} --prefix bi --strip-prefix big/ --into copy/`);
    assert.equal(await succeed("ls copy/"), "copy/a/1\ncopy/b\n");
  });
});
