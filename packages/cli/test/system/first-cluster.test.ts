import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, readdirSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { test } from "node:test";

import { until } from "@quorate/testkit/eventually";
import { stateOfProcess } from "../../src/process/process-identity.ts";
import { LATE_TRANSFER, LocalQuorate, PROGRAM } from "./local-quorate.ts";

interface DatabaseRow {
  readonly [column: string]: unknown;
}

interface Database {
  prepare(sql: string): { all(): DatabaseRow[] };
  close(): void;
}

type DatabaseClass = new (path: string, options: { readonly: boolean }) => Database;

/** Opens a node's database with the library that the daemon uses, as any SQLite tool would. */
function openDatabase(path: string): Database {
  const manifest = new URL("../../../node/package.json", import.meta.url);
  const Sqlite = createRequire(manifest)("better-sqlite3") as DatabaseClass;
  return new Sqlite(path, { readonly: true });
}

function databaseOf(dataDirectory: string): string {
  const found = readdirSync(dataDirectory).find((file) => /\.(?:db|sqlite3?)$/u.test(file));
  assert.ok(found !== undefined, `no database in ${dataDirectory}`);
  return join(dataDirectory, found);
}

test("a local cluster loses no acknowledged write through leader kills and restarts", async (context) => {
  const quorate = await LocalQuorate.prepare(context);

  await context.test(
    "quorate up: starts three nodes that elect one leader and reach the same commit index",
    async () => {
      const printed = await quorate.up();
      assert.match(printed, /✓ n\d leads term \d+ after .* 3\/3 up; one more loss is safe/u);
      assert.match(printed, /NODE +ROLE +TERM +COMMIT +ADDRESS +PID +DATA/u);
      const status = await quorate.status();
      assert.equal(status.health, "healthy");
      assert.equal(status.members.length, 3);
      // A new leader still upgrades the store and begins an epoch.
      await until("one commit index", async () => {
        const { members } = await quorate.status();
        return new Set(members.map(({ commitIndex }) => commitIndex)).size === 1;
      });
      assert.equal(status.members.filter(({ role }) => role === "leader").length, 1);
    },
  );

  await context.test(
    "put, get and del: values round-trip byte for byte, and get exits 3 for a missing key",
    async () => {
      assert.equal(await quorate.succeed("put", "hello", "world"), "OK\n");
      assert.equal(await quorate.succeed("get", "hello"), "world\n");
      const bytes = Uint8Array.from({ length: 256 }, (_unused, value) => value);
      assert.equal((await quorate.run(["put", "bytes", "-"], bytes)).code, 0);
      const read = JSON.parse(await quorate.succeed("get", "bytes", "-o", "json")) as DatabaseRow;
      assert.deepEqual(read["value"], { base64: Buffer.from(bytes).toString("base64") });
      assert.equal(await quorate.succeed("get", "hello", "--value-only"), "world");
      assert.equal(await quorate.succeed("del", "bytes"), "deleted 1\n");
      assert.equal(await quorate.succeed("del", "bytes"), "deleted 0\n");
      const missing = await quorate.fail(3, "get", "bytes");
      assert.equal(missing.stdout, "");
      assert.match(missing.stderr, /key "bytes" not found/u);
    },
  );

  await context.test(
    "kill leader --wait: prints the new leader and the failover time",
    async () => {
      const before = await quorate.status();
      const printed = await quorate.succeed("kill", "leader", "--wait");
      assert.match(
        printed,
        new RegExp(
          `^Killed ${before.leader} \\(leader of term ${before.term}, pid \\d+, SIGKILL\\)`,
          "u",
        ),
      );
      const next = /✓ (?<id>n\d) leads term (?<term>\d+) after [\d.]+ m?s\. 2\/3 up/u.exec(printed);
      assert.ok(next?.groups !== undefined, printed);
      assert.notEqual(next.groups["id"], before.leader);
      assert.ok(Number(next.groups["term"]) > Number(before.term));
      assert.ok(printed.includes(`Undo: npx quorate start ${before.leader}`));
      assert.equal(await quorate.succeed("get", "hello"), "world\n");
    },
  );

  await context.test("dash --once: draws the new leader and the killed node", async () => {
    // On a busy machine, a node may miss the second that the command waits for it.
    await until("a dashboard with a leader", async () => {
      const { stdout } = await quorate.run(["dash", "--once"]);
      return /n\d.*leader/iu.test(stdout) && stdout.includes("2/3 up");
    });
  });

  await context.test("start: the killed node comes back and catches up", async () => {
    await quorate.succeed("put", "while-away", "1");
    const back = await quorate.succeed("start");
    assert.match(
      back,
      /is listening on .*\n✓ caught up at commit \d+.*\n3\/3 up; one more loss is safe/u,
    );
    await quorate.succeed("status", "--wait", "healthy", "--timeout", "20s");
    assert.equal((await quorate.status()).up, 3);
    assert.equal(await quorate.succeed("start"), "No node is down.\n");
  });

  await context.test("no data is lost when all nodes are killed and restarted", async () => {
    await quorate.succeed("kill", "all");
    assert.deepEqual(quorate.livingProcesses(), []);
    const unreachable = await quorate.fail(4, "get", "hello", "--timeout", "500ms");
    assert.match(unreachable.stderr, /n1, n2 and n3 are down[^]*quorate start n1 n2 n3/u);
    await quorate.succeed("start", "all");
    await quorate.succeed("status", "--wait", "healthy", "--timeout", "20s");
    assert.equal(await quorate.succeed("get", "hello"), "world\n");
    assert.equal(await quorate.succeed("get", "while-away"), "1\n");
  });

  await context.test(
    "with two of three nodes down, put times out with exit code 5 and names the down nodes",
    async () => {
      await quorate.succeed("kill", "follower", "follower");
      // A leader that has not yet noticed may accept one proposal, whose outcome is then unknown.
      const { leader } = await quorate.status();
      if (leader !== null) await quorate.run(["put", "a", "0", "--timeout", "3s"]);
      const { stderr } = await quorate.fail(5, "put", "a", "1", "--timeout", "1s");
      assert.match(
        stderr,
        /^error: no leader: 1 of 3 nodes answer, 2 are needed to commit \(waited /u,
      );
      assert.match(stderr, /why: {2}n\d and n\d are down \(connection refused\)/u);
      assert.match(stderr, /try: {2}npx quorate start n\d n\d/u);
      const status = await quorate.status();
      assert.equal(status.health, "noQuorum");
      assert.equal(await quorate.succeed("get", "hello", "--consistency", "stale"), "world\n");
      const waited = await quorate.run(["status", "--wait", "healthy", "--timeout", "300ms"]);
      assert.equal(waited.code, 8);
      await quorate.succeed("start");
    },
  );

  await context.test(
    "a put sent to a paused leader fails, while the other nodes keep accepting writes",
    async () => {
      const { leader } = await quorate.status();
      assert.ok(leader !== null);
      const address = quorate.runFile(leader).address;
      await quorate.succeed("pause", "leader");
      const toPaused = ["put", "paused", "1", "--endpoints", address, "--timeout", "1s"];
      const { code } = await quorate.run(toPaused);
      assert.ok(code === 5 || code === 6, `exit ${code}`);
      const status = await quorate.status();
      assert.equal(status.members.find(({ id }) => id === leader)?.health, "paused");
      assert.match(
        await quorate.succeed("start"),
        new RegExp(`${leader} is paused, not down`, "u"),
      );
      await quorate.succeed("put", "by-the-others", "1");
      await quorate.succeed("resume");
      await quorate.succeed("status", "--wait", "healthy", "--timeout", "20s");
      assert.equal(await quorate.succeed("get", "by-the-others"), "1\n");
    },
  );

  await context.test(
    "the 'move-leader', 'restart' and 'stop' commands work without losing data",
    async () => {
      await until("a transfer that ends within its election timeout", async () => {
        await quorate.succeed("status", "--wait", "healthy", "--timeout", "20s");
        const before = await quorate.status();
        const follower = before.members.find(({ id }) => id !== before.leader)?.id ?? "";
        const { code, stdout, stderr } = await quorate.run(["move-leader", follower]);
        // Any node can win if the target's election times out.
        const hadSecondElection = Number((await quorate.status()).term) > Number(before.term) + 1;
        if (hadSecondElection || LATE_TRANSFER.test(stderr)) return false;
        assert.equal(code, 0, stderr);
        assert.match(stdout, new RegExp(`✓ ${follower} leads`, "u"));
        return true;
      });
      await quorate.succeed("restart", "leader");
      await quorate.succeed("status", "--wait", "healthy", "--timeout", "20s");
      assert.match(await quorate.succeed("stop", "n2"), /^Stopped n2 \(pid \d+\)\.\n$/u);
      assert.equal(quorate.runFile("n2").lastExit?.reason, "SIGTERM by quorate stop");
      assert.equal(await quorate.succeed("get", "hello"), "world\n");
    },
  );

  await context.test(
    "the term, vote and log in a stopped node's database are readable with plain SQLite",
    () => {
      const path = databaseOf(join(quorate.nodeDirectory("n2"), "data"));
      const database = openDatabase(path);
      const rows = (sql: string): DatabaseRow[] => database.prepare(sql).all();
      const [hardState] = rows("SELECT currentTerm, votedFor FROM hard_state");
      assert.ok(Number(hardState?.["currentTerm"]) >= 3);
      assert.match(String(hardState?.["votedFor"]), /^(?:n\d|null)$/u);
      const log = rows("SELECT idx, term, kind, data FROM log ORDER BY idx");
      assert.ok(log.length > 5);
      const indexes = log.map((entry) => Number(entry["idx"]));
      assert.deepEqual(
        indexes,
        indexes.map((_index, offset) => offset + 1),
      );
      const puts = log.filter((entry) =>
        Buffer.from(entry["data"] as Uint8Array).includes("world"),
      );
      assert.equal(puts.length, 1);
      database.close();
    },
  );

  await context.test(
    "logs: prints the nodes' logs in readable form, or as JSON with --raw",
    async () => {
      assert.match(await quorate.succeed("logs", "n1", "-n", "3"), /^\d\d:\d\d:\d\d\.\d{3} /u);
      const raw = await quorate.succeed("logs", "n1", "--raw", "-n", "1");
      assert.equal(typeof (JSON.parse(raw) as { msg: unknown }).msg, "string");
      assert.match(await quorate.succeed("logs"), /^n1 .*\n(?:.*\n)*n3 /u);
    },
  );

  await context.test(
    "a command exits without an EPIPE error when its output pipe is closed",
    () => {
      const environment = { ...process.env, XDG_STATE_HOME: quorate.stateHome };
      const pipeline = `"${process.execPath}" "${PROGRAM}" logs -n 10000 --raw 2>&1 | head -n 1`;
      const printed = execFileSync("sh", ["-c", pipeline], { env: environment, encoding: "utf8" });
      assert.equal(printed.trim().split("\n").length, 1);
      assert.doesNotMatch(printed, /EPIPE/u);
    },
  );

  await context.test("down --purge: no process and no file is left", async () => {
    const processes = quorate.livingProcesses();
    assert.equal(processes.length, 2);
    const refused = await quorate.fail(2, "down", "--purge");
    assert.match(refused.stderr, /Add -y/u);
    await quorate.succeed("down", "--purge", "-y");
    assert.equal(existsSync(join(quorate.stateHome, "quorate", "demo")), false);
    for (const noted of processes) assert.equal(stateOfProcess(noted), "gone");
    assert.equal(await quorate.succeed("ps"), "");
  });
});
