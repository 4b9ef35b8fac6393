/**
 * Tests `history`, the hints and prompt of `del`, the retained history in `status`, and the
 * dashboard's lookup.
 */
import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { test } from "node:test";

import { ALL_KEYS, op, QuorateClient } from "@quorate/client/lib";
import { eventually, until } from "@quorate/testkit/eventually";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";

import { startCluster } from "../../../node/src/embedding/start-cluster.ts";
import { lookUp } from "../../src/dash/controls/lookups.ts";
import { driven } from "../dash/driven.ts";
import { type Ended, runIsolated, TODAY } from "./run-here.ts";

test("the history, del and revert commands work against a real node", async (context) => {
  await using cluster = await startCluster({ size: 1, settings: { "store-max-bytes": 1_000_000 } });
  const [address = ""] = cluster.endpoints;
  await using client = new QuorateClient({ endpoints: [address], timeoutMs: 30_000 });
  const flags = ["--endpoints", address, "--timeout", "30s"];
  const run = (...args: string[]): Promise<Ended> => runIsolated(context, [...flags, ...args]);
  const succeed = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await run(...args);
    assert.equal(code, 0, stderr);
    return stdout;
  };
  const entries = async (...args: string[]) =>
    (await succeed("history", ...args, "-o", "json"))
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line));
  const onTerminal = async (args: readonly string[], answer = "", piped = "") => {
    let text = "";
    const sink = { isTTY: true, write: (chunk: unknown) => (text += String(chunk)) };
    const code = await TODAY([...flags, ...args], {
      stdin: Object.assign(Readable.from([answer]), { isTTY: true }),
      stdout: { ...sink, isTTY: piped !== "stdout" },
      stderr: { ...sink, isTTY: piped !== "stderr" },
      environment: { XDG_STATE_HOME: temporaryFolder(context), NO_COLOR: "1" },
      commandPrefix: "quorate",
      scriptPath: "",
      interrupts: {
        enableGracefulStop: () => new AbortController().signal,
        removeHandlers: () => undefined,
      },
    });
    return { code, text };
  };
  const fill = async (prefix: string): Promise<number> => {
    const success = Array.from({ length: 12 }, (_, at) => op.put(`${prefix}${at}`, "v"));
    return (await client.txn({ success })).revision;
  };
  await client.put("config", "a=1\nb=2");
  await client.put("config", "a=1\nb=\u001B[31m3");
  await client.delete("config");

  await context.test(
    "history: prints one escaped line per change, and supports --diff and JSON output",
    async () => {
      const rows = (await succeed("history", "config")).trimEnd().split("\n");
      assert.deepEqual(
        rows.map((row) => row.split("\t").toSpliced(1, 1).join("|")),
        ["3|-|delete|config|", "2|-|put|config|a=1\\nb=\\x1b[31m3", "1|-|put|config|a=1\\nb=2"],
      );
      const diff = await succeed("history", "config", "--diff");
      assert.match(diff, /^2 .* put {2}config\n {2}a=1\n- b=2\n\+ b=\\x1b\[31m3\n1 /mu);
      const [deleted, put, ...rest] = await entries("con", "--prefix", "--diff", "--limit", "2");
      assert.deepEqual([deleted.type, put.kv.value, rest], ["delete", deleted.prevKv.value, []]);
      assert.ok(Date.parse(put.time) > 0);
    },
  );

  await context.test("dashboard: Enter opens the selected key's changes, Esc returns", async () => {
    const { dashboard, press, screen } = driven();
    await client.put("a", "1");
    await client.put("b", "old");
    await client.put("b", "new");
    const show = async (...keys: string[]): Promise<string> => {
      const { ui, selected, lookups } = press(...keys);
      assert.ok(selected !== null);
      dashboard.setLookups(await lookUp(client, ui, { ...selected, address }, lookups));
      return screen();
    };
    await show("5");
    assert.match(
      await show("down", "enter"),
      /History of b.*\n.*USER.*\n.*put +new.*\n.*put +old/u,
    );
    assert.match(await show("escape"), /▸ b /u);
    for (const count of [100, 1100]) {
      await Promise.all(Array.from({ length: count }, (_, at) => client.put(`a-${at}`, "")));
      assert.match(await show(), /▸ b /u);
    }
    await run("del", "a-", "--prefix");
  });

  await context.test("del: prints an undo command on a terminal, but not in a pipe", async () => {
    await fill("app/");
    assert.deepEqual(await run("del", "app/", "--prefix"), {
      code: 0,
      stdout: "12\n",
      stderr: "",
    });
    const before = await fill("my app/");
    assert.equal(
      (await onTerminal(["del", "my app/", "--prefix"])).text,
      `12\ndeleted at revision ${before + 1}\nto undo: quorate --endpoints ${address} revert --to-rev ${before} --prefix 'my app/'\n`,
    );
    await fill("app/");
    assert.match(
      (await onTerminal(["del", "app/0", "app/a", "--range"])).text,
      /--prefix app\/\n$/u,
    );
  });

  await context.test(
    "del: asks for confirmation before deleting all keys, but only on a terminal",
    async () => {
      await fill("app/");
      for (const flag of ["--prefix", "--from-key"]) {
        assert.match((await onTerminal(["del", "", flag], "n\n")).text, /not confirmed/u);
      }
      assert.match(
        (await onTerminal(["del", "", "--prefix"], "n\n", "stdout")).text,
        /not confirmed/u,
      );
      assert.match((await onTerminal(["del", "", "--prefix"], "y\n", "stderr")).text, /add -y/u);
      assert.match(
        (await onTerminal(["del", "", "--prefix"], "y\n", "stdout")).text,
        /^14\n.*\n.* --prefix ''/u,
      );
      assert.equal((await onTerminal(["del", "", "--prefix", "-y"], "", "stderr")).text, "0\n");
      assert.equal((await run("del", "", "--prefix")).code, 2);
      assert.equal(await succeed("del", "", "--prefix", "-y"), "0\n");
    },
  );

  await context.test(
    "history --diff: shows each of several changes to a key within one transaction",
    async () => {
      await client.put("z", "before");
      const rest = op.deleteRange({ from: "z" });
      await client.txn({ success: [rest, op.put("z", "within"), op.put("zz", "other"), rest] });
      const diff = await succeed("history", "z", "--prefix", "--diff");
      const lines = ["- other", "- within", "+ other", "+ within", "- before", "+ before"];
      assert.deepEqual(diff.match(/^[-+] .*/gmu), lines);
    },
  );

  await context.test(
    "history and revert: suggest --prefix when the given key is only a prefix of other keys",
    async () => {
      assert.match((await run("history", "app/")).stderr, /add --prefix/u);
      assert.match((await run("revert", "app/", "--to-rev", "1")).stderr, /add --prefix/u);
    },
  );

  await context.test(
    "quorate revert: skips a key that was attached to a lease after the target revision",
    async () => {
      const lease = await client.grantLease(600_000);
      await client.put("ttl/gone", "", { lease });
      const { revision } = await client.put("ttl/kept", "right");
      await client.delete("ttl/gone");
      await client.put("ttl/kept", "wrong", { lease });
      const revert = ["revert", "ttl/", "--prefix", "--to-rev", String(revision), "-y"];
      const { stdout, stderr } = await run(...revert);
      assert.match(
        stdout,
        /ttl\/gone +\(with its lease .*\nskip +ttl\/kept +\(it now has a lease/u,
      );
      assert.match(stderr, new RegExp(`by hand.* get KEY --rev ${revision}`, "u"));
      assert.deepEqual(JSON.parse(await succeed(...revert, "-o", "json")).skips, [
        { key: "ttl/kept", action: "skip", reason: "leased", lease: null },
      ]);
    },
  );

  await context.test(
    "status: shows how far back the history goes, and which limit has shortened it",
    async () => {
      const reach = async (): Promise<string> => (await run("status")).stderr;
      assert.match(await reach(), /^history reaches back to revision 1, .* ago \(.*B\)$/mu);
      for (let round = 0; round < 3; round++) await client.put("large", `${round}`.repeat(300_000));
      const isShort = async (): Promise<true | null> =>
        /^! history .*: its size limit .* has shortened it$/mu.test(await reach()) || null;
      await eventually("a shortened history", isShort, 30_000);
      const { health, history } = JSON.parse(await succeed("status", "-o", "json"));
      assert.deepEqual([health, history.shortenedBy], ["healthy", "history-bytes"]);
      // The first compaction may have come between the puts, and have kept the first of them.
      await until(
        "a compacted version of the key",
        async () => (await entries("large", "--diff")).at(-1).isPrevCompacted === true,
      );
    },
  );

  await context.test(
    "del: warns the user when the revision needed to undo the delete is already compacted",
    async () => {
      const isTold = async (): Promise<true | null> => {
        const before = await fill("gone/");
        const ended = onTerminal(["del", "gone/", "--prefix"]);
        const isDeleted = async (): Promise<true | null> =>
          (await client.list({ prefix: "gone/" })).kvs.length === 0 || null;
        await eventually("the delete", isDeleted, 30_000);
        await client.compact(before + 1);
        return /already compacted/u.test((await ended).text) || null;
      };
      await eventually("the warning", isTold, 30_000);
    },
  );

  await context.test(
    "quorate revert: warns that a revert cannot be undone if the preceding revision has been compacted",
    async () => {
      const isTold = async (): Promise<true | null> => {
        await client.deleteRange(ALL_KEYS);
        const { revision } = await client.put("most", "v".repeat(600_000));
        await client.delete("most");
        const { stderr } = await run("revert", "most", "--to-rev", `${revision}`, "-y");
        return /cannot undo this one/u.test(stderr) || null;
      };
      await eventually("the warning", isTold, 30_000);
    },
  );
});
