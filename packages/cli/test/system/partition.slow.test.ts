import assert from "node:assert/strict";
import { test } from "node:test";

import { LocalQuorate } from "./local-quorate.ts";

interface Cut {
  readonly sides: readonly (readonly string[])[];
}

test("the partition and heal commands work against a real three-node cluster", async (context) => {
  const quorate = await LocalQuorate.prepare(context);
  await quorate.up();

  await context.test(
    "quorate partition: an isolated leader is deposed and shown in the minority until 'quorate heal' is run",
    async () => {
      const { leader, term } = await quorate.status();
      assert.ok(leader !== null && term !== null);
      const cut = JSON.parse(await quorate.succeed("partition", "leader", "-o", "json")) as Cut;
      assert.deepEqual(cut.sides[0], [leader]);
      const next = await quorate.succeed(
        "status",
        "--wait",
        "leader",
        "--timeout",
        "30s",
        "-o",
        "json",
      );
      assert.match(next, /"cuts": \[\s*\{/u);
      await quorate.succeed("put", "a", "1", "--timeout", "30s");
      const after = await quorate.status();
      assert.equal(after.health, "degraded");
      assert.ok(after.leader !== leader && Number(after.term) > Number(term));
      const minority = after.members.find(({ id }) => id === leader);
      assert.equal(minority?.health, "minority");
      const unhealthy = await quorate.fail(8, "status", "--wait", "healthy", "--timeout", "2s");
      assert.match(unhealthy.stderr, /Partitioned: \{/u);
      await quorate.succeed("heal");
      await quorate.succeed("status", "--wait", "healthy", "--timeout", "20s");
      assert.match(await quorate.succeed("heal"), /Nothing to heal/u);
    },
  );

  await context.test(
    "partition: put fails while no side has a majority, and succeeds once --for expires",
    async () => {
      await quorate.succeed("kill", "n3", "--wait");
      await quorate.succeed("partition", "n1");
      const report = JSON.parse((await quorate.run(["status", "-o", "json"])).stdout) as {
        readonly health: string;
      };
      assert.equal(report.health, "noQuorum");
      const put = await quorate.run(["put", "a", "1", "--timeout", "1s"]);
      assert.ok(put.code === 5 || put.code === 6, `${put.code}\n${put.stderr}`);
      assert.match(put.stderr, /quorate heal/u);
      await quorate.succeed("partition", "n1", "--for", "1s");
      await quorate.succeed("put", "a", "2", "--timeout", "20s");
      assert.equal((await quorate.succeed("get", "a")).trim(), "2");
    },
  );

  await context.test(
    "'quorate partition' and 'quorate heal' report failure when a link cannot be changed because nodes do not respond",
    async () => {
      await quorate.succeed("start");
      await quorate.succeed("status", "--wait", "healthy", "--timeout", "20s");
      await quorate.succeed("partition", "n1");
      await quorate.succeed("pause", "n2");
      const part = await quorate.fail(1, "heal", "--timeout", "1s");
      assert.match(part.stderr, /n2: its links may still be cut/u);
      assert.match(part.stderr, /n1, n3 confirmed/u);
      const none = await quorate.fail(5, "heal", "--timeout", "1s");
      assert.match(none.stderr, /quorate resume n2/u);
      await quorate.succeed("resume", "n2");
      assert.match(await quorate.succeed("heal"), /Healed the links of n2/u);

      await quorate.succeed("partition", "n1");
      await quorate.succeed("kill", "n2", "n3");
      const whole = await quorate.fail(1, "partition", "n2", "n3", "--timeout", "1s");
      assert.match(whole.stderr, /could not cut n2-n3/u);
      assert.match(whole.stderr, /the previous partition was also healed/u);
      const sides = await quorate.succeed("partition", "n1", "--timeout", "1s");
      assert.match(sides, /n2, n3 did not reply: the links are cut at their other ends/u);
      await quorate.succeed("heal", "--timeout", "1s");
      const unhealthy = await quorate.fail(1, "verify", "--duration", "1s", "--timeout", "1s");
      assert.match(unhealthy.stderr, /not healthy: the run was not started/u);
    },
  );
});

test("partition: invalid arguments are rejected before any link is cut", async (context) => {
  const quorate = await LocalQuorate.prepare(context, 1);
  await quorate.up("-n", "1");
  await quorate.fail(2, "partition");
  await quorate.fail(2, "partition", "n1");
  await quorate.fail(3, "partition", "n7");
  await quorate.fail(2, "partition", "n1", "n1");
  await quorate.fail(2, "partition", "n1", "--for", "0s");
});

test("commands that need two nodes fail with a clear error on a single-node cluster", async (t) => {
  const quorate = await LocalQuorate.prepare(t, 1);
  await quorate.up("-n", "1");
  const errorOf = async (...args: string[]): Promise<string> => (await quorate.run(args)).stderr;
  assert.match(await errorOf("partition", "n1"), /only one node/u);
  assert.match(await errorOf("kill", "follower"), /only one node/u);
  assert.match(await errorOf("link", "n1", "n1", "--delay", "1s"), /two different nodes/u);
  assert.match(await errorOf("why", "bananas"), /topics: no-leader, /u);
});
