import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { test } from "node:test";

import { LocalQuorate, PROGRAM } from "./local-quorate.ts";

/** The lines that a command prints, one after the other. */
function linesOf({ stdout }: ChildProcess): AsyncIterator<string> {
  assert.ok(stdout !== null);
  return createInterface({ input: stdout })[Symbol.asyncIterator]();
}

async function nextLine(lines: AsyncIterator<string>): Promise<string> {
  const next = await lines.next();
  assert.ok(next.done !== true, "it ended");
  return next.value;
}

async function interrupted(child: ChildProcess): Promise<number | null> {
  const ended = once(child, "exit");
  child.kill("SIGINT");
  const [code] = (await ended) as [number | null];
  return code;
}

test("the txn, lease, watch, lock and elect commands work against a real node", async (context) => {
  const quorate = await LocalQuorate.prepare(context, 1);
  await quorate.up("-n", "1");
  const file = join(quorate.stateHome, "told");
  const told = (): string => readFileSync(file, "utf8");

  await context.test(
    "txn: prints SUCCESS or FAILURE, followed by each request's result",
    async () => {
      const sale = 'version("stock") = "0"\n\nput stock 9\nget stock\n\nget stock\ndel stock\n';
      const first = await quorate.run(["txn"], sale);
      assert.deepEqual([first.code, first.stdout], [0, "SUCCESS\n\nOK\n\nstock\n9\n"]);
      const second = await quorate.run(["txn"], sale);
      assert.deepEqual([second.code, second.stdout], [7, "FAILURE\n\nstock\n9\n\n1\n"]);
      assert.equal((await quorate.run(["txn"], "\nput a 1\nput a 2\n")).code, 1);
    },
  );

  await context.test(
    "lease: a lease can be inspected and renewed, and revoking it deletes its key",
    async () => {
      const granted = JSON.parse(await quorate.succeed("lease", "grant", "60", "-o", "json")) as {
        id: string;
      };
      const { id } = granted;
      await quorate.succeed("put", "leased", "x", "--lease", `0${id.toUpperCase()}`);
      assert.match(
        await quorate.succeed("lease", "timetolive", id, "--keys"),
        /granted with TTL\(60s\), remaining\(\d+s\), attached keys\(\[leased\]\)\n$/u,
      );
      for (const flags of [[], ["--consistency", "stale"]]) {
        const json = await quorate.succeed("get", "leased", "-o", "json", ...flags);
        assert.equal((JSON.parse(json) as { lease: unknown }).lease, id);
      }
      const kept = `lease ${id} keepalived with TTL(60)\n`;
      assert.equal(await quorate.succeed("lease", "keep-alive", id, "--once"), kept);
      assert.equal(await quorate.succeed("lease", "list"), `found 1 leases\n${id}\n`);
      assert.equal(await quorate.succeed("lease", "revoke", id), `lease ${id} revoked\n`);
      assert.equal(await quorate.succeed("lease", "ttl", id), `lease ${id} already expired\n`);
      await quorate.fail(3, "lease", "keep-alive", id, "--once");
      await quorate.fail(3, "lease", "keep-alive", id);
      await quorate.fail(3, "get", "leased");
    },
  );

  await context.test(
    "lease keep-alive: the renewal timer does not overflow for a 100-day lease",
    async () => {
      const [, id = ""] = (await quorate.succeed("lease", "grant", "99d24h")).split(" ");
      const child = quorate.spawn(["lease", "keep-alive", id]);
      const lines = linesOf(child);
      await nextLine(lines);
      // A timer that overflowed would fire during this command, and a second line would follow.
      await quorate.runApart(["lease", "revoke", id]);
      child.kill("SIGINT");
      assert.equal((await lines.next()).done, true);
    },
  );

  await context.test("lease keep-alive: keeps trying through an outage", async () => {
    const [, id = ""] = (await quorate.succeed("lease", "grant", "3")).split(" ");
    const child = quorate.spawn(["lease", "keep-alive", id]);
    assert.ok(child.stderr !== null);
    const notes = createInterface({ input: child.stderr })[Symbol.asyncIterator]();
    await nextLine(linesOf(child));
    await quorate.succeed("kill", "n1");
    assert.match(await nextLine(notes), /still trying/u);
    const renewed = nextLine(linesOf(child));
    await quorate.succeed("start", "n1");
    assert.match(await renewed, /keepalived/u);
    await interrupted(child);
    await quorate.succeed("lease", "revoke", id);
  });

  await context.test(
    "watch: runs the given command for each change, and stops when that command fails",
    async () => {
      const { revision } = JSON.parse(
        await quorate.succeed("put", "w", "first", "-o", "json"),
      ) as Record<"revision", string>;
      await quorate.succeed("put", "wx", 'a "b"');
      await quorate.succeed("del", "w");
      const script = `printf '%s|' "$ETCD_WATCH_REVISION" "$ETCD_WATCH_EVENT_TYPE" "$ETCD_WATCH_KEY" \
      "$ETCD_WATCH_VALUE" "$QUORATE_WATCH_KEY" "$(cat)" >> ${file}; [ "$QUORATE_WATCH_KEY" = w ]`;
      const watch = ["watch", "w", "--prefix", "--rev", revision, "--prev-kv"];
      const ended = await quorate.run([...watch, "--", "sh", "-c", script]);
      assert.equal(ended.code, 1);
      assert.equal(ended.stdout, 'PUT\nw\nfirst\nPUT\nwx\na "b"\n');
      const next = Number(revision) + 1;
      const first = `${revision}|"PUT"|"w"|"first"|w|first|`;
      assert.equal(told(), `${first}${next}|"PUT"|"wx"|"a \\"b\\""|wx|a "b"|`);

      const child = quorate.spawn([...watch, "-o", "json"]);
      const lines = linesOf(child);
      for (const type of ["put", "put", "delete"]) {
        assert.equal((JSON.parse(await nextLine(lines)) as { type: string }).type, type);
      }
      assert.equal(await interrupted(child), 130);
    },
  );

  await context.test(
    "watch: Ctrl-C exits 130 even if the signal reaches the child command first",
    async () => {
      const watch = ["watch", "w", "--rev", "1", "--", "sh", "-c"];
      for (const script of ["kill -INT $$", "trap 'exit 130' INT; kill -INT $$"]) {
        const { stderr } = await quorate.fail(130, ...watch, script);
        assert.match(stderr, /this command with --rev \d+/u);
      }
    },
  );

  await context.test(
    "lock: passes the fencing token to the child command, and exits with the child's exit code",
    async () => {
      const script = `echo "$QUORATE_LOCK_TOKEN $QUORATE_LOCK_KEY" > ${file}; exit 7`;
      await quorate.fail(7, "lock", "jobs", "--", "sh", "-c", script);
      assert.match(told(), /^\d+ jobs\/[\da-f]+\n$/u);
      assert.equal(await quorate.succeed("ls", "jobs/"), "", "it was released");
      await quorate.fail(3, "lock", "jobs", "--", "no-such-command");
    },
  );

  await context.test(
    "lock: kills the child command when the lock is lost, even if the child ignores SIGTERM",
    async () => {
      const revoke = `"${process.execPath}" "${PROGRAM}" lease revoke "\${QUORATE_LOCK_KEY#jobs/}"`;
      const script = `trap 'echo TERM > ${file}' TERM; ${revoke}; while :; do sleep 0.1; done`;
      const flags = ["--ttl", "2", "--grace", "500ms"];
      const { stderr } = await quorate.fail(1, "lock", "jobs", ...flags, "--", "sh", "-c", script);
      assert.match(stderr, /the lock "[^"]+" was lost/u);
      assert.equal(told(), "TERM\n");
    },
  );

  await context.test(
    "lock: the next waiter acquires the lock when the holder is interrupted",
    async () => {
      const holder = quorate.spawn(["lock", "jobs"]);
      assert.match(await nextLine(linesOf(holder)), /^jobs\//u);
      const script = `echo "got it" > ${file}`;
      const next = quorate.run(["lock", "jobs", "--", "sh", "-c", script]);
      assert.equal(await interrupted(holder), 0);
      assert.equal((await next).code, 0);
      assert.equal(told(), "got it\n");
    },
  );

  await context.test("lock: forwards SIGQUIT and SIGUSR2 to the child command", async () => {
    for (const signal of ["QUIT", "USR2"]) {
      const script = `trap 'exit 42' ${signal}; kill -${signal} $PPID; for i in $(seq 200); do sleep 0.1; done`;
      const child = quorate.spawn(["lock", "signals", "--", "sh", "-c", script]);
      assert.deepEqual(await once(child, "exit"), [42, null]);
    }
  });

  await context.test(
    "if the endpoints belong to two different clusters, 'quorate lock' fails and 'member list' prints a warning",
    async (inner) => {
      const other = await LocalQuorate.prepare(inner, 1);
      await other.up("-n", "1");
      const both = await Promise.all([quorate.status(), other.status()]);
      const endpoints = both.map(({ members }) => members[0]?.address).join();
      for (const [level, ...words] of [
        ["error", "lock", "twice"],
        ["warning", "member", "list", "-q"],
      ]) {
        const { stderr } = await quorate.run(["--endpoints", endpoints, ...words]);
        assert.match(
          stderr,
          new RegExp(`^${level}: the addresses lead to different clusters`, "u"),
        );
      }
    },
  );

  await context.test(
    "quorate elect: the winner's key is visible with --listen, and is deleted when the winner is interrupted",
    async () => {
      const leader = quorate.spawn(["elect", "boss", "me"]);
      const lines = linesOf(leader);
      const key = await nextLine(lines);
      assert.equal(await nextLine(lines), "me");
      const observer = quorate.spawn(["elect", "--listen", "boss"]);
      assert.equal(await nextLine(linesOf(observer)), key);
      assert.equal(await interrupted(observer), 130);
      assert.equal(await interrupted(leader), 0);
      assert.equal(await quorate.succeed("ls", "boss/"), "");
      await quorate.fail(2, "elect", "boss");
    },
  );
});
