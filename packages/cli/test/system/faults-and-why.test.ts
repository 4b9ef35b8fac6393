import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "@quorate/testkit/eventually";
import { LocalQuorate } from "./local-quorate.ts";

test("'quorate why' and 'quorate doctor' diagnose faults injected into a five-node cluster", async (t) => {
  const quorate = await LocalQuorate.prepare(t, 5);
  await quorate.up("--nodes", "5");
  const says = (pattern: RegExp, ...words: string[]) =>
    until(`${words.join(" ")} says ${pattern}`, async () =>
      pattern.test((await quorate.run(words)).stdout),
    );
  const healed = async (): Promise<void> => {
    await quorate.succeed("heal");
    await quorate.succeed("status", "--wait", "healthy", "--timeout", "30s");
  };

  await t.test(
    "injected network and disk faults appear in the 'status', 'logs' and 'doctor' commands, and 'heal' removes them",
    async () => {
      assert.match(
        await quorate.succeed(
          "link",
          "n1",
          "n2",
          "--drop",
          "10%",
          "--delay",
          "50ms±10",
          "--one-way",
        ),
        /^n1 has a degraded link to n2 \(10 % loss, 50±10 ms delay\)\.\nThe fault expires/u,
      );
      await quorate.succeed("disk", "n3", "--slow", "60ms");
      await says(/n1 has a degraded link.*n3 has a slow disk.*heal/u, "status", "-o", "table");
      await says(/has a slow disk \(\+60 ms\), on purpose/u, "logs", "n3");
      assert.match((await quorate.fail(8, "doctor")).stdout, /! broadcastTime .* is over a tenth/u);
      const { nodes } = JSON.parse((await quorate.fail(8, "doctor", "-o", "json")).stdout);
      assert.equal(
        Object.keys(nodes[0]).join(" "),
        "id syncP50Ms syncMaxMs roundTripMs loopDelayMaxMs clock rememberedMs elections",
      );
      await says(/the disk of n3 took .*\n.*heal/u, "why", "slow");
      assert.equal(await quorate.succeed("ls"), "");
      await healed();
      await says(
        /A majority is 3 of 5.*\n.*without n1: .*one more loss is safe/u,
        "status",
        "--plan",
      );
    },
  );

  await t.test(
    "the fault injection commands (link, disk, gate) exit 2 for missing or contradictory arguments",
    async () => {
      for (const line of [
        "link n1 n2",
        "link n1 n1 --drop 5%",
        "link n1 n2 --drop 0.1",
        "disk n1 --full --fail",
        "gate n1 drop",
        "gate n1 drop --send Put",
      ]) {
        await quorate.fail(2, ...line.split(" "));
      }
    },
  );

  await t.test("'quorate why no-leader': names full disks as the cause", async () => {
    await quorate.succeed("disk", "all", "--full");
    await until("a write meets the disks", async () => {
      await quorate.run(["put", "a", "1", "--timeout", "300ms"]);
      return (await quorate.status()).leader === null;
    });
    await says(
      /^✗ There is no leader\.\n1\. n.* cannot write: the disk is full.*\n.*heal[^]*stepped down: its disk/u,
      "why",
      "no-leader",
    );
    await says(/^✗ Only stale reads.*\n1\. .*the disk is full/u, "why", "read-only");
    await healed();
  });

  await t.test(
    "fault injection: 'quorate gate' crashes a node at a chosen message, and 'quorate disk --fail' makes a node exit",
    async () => {
      await quorate.succeed("gate", "n5", "crash", "--send", "AppendEntriesReply", "--index", "1");
      await quorate.succeed(
        "gate",
        "n4",
        "crash",
        "--send",
        "AppendEntriesReply",
        "--index",
        "9999",
      );
      assert.match(await quorate.succeed("disk", "n4", "--fail"), /quorate start n4/u);
      await quorate.succeed("put", "a", "2", "--timeout", "30s");
      await until("both have ended", async () => {
        const { up, leader } = await quorate.status();
        if (leader === "n5") await quorate.run(["move-leader", "n1"]);
        return up === 3;
      });
      await says(/crashes at outgoing AppendEntriesReply from entry 1 on: now/u, "logs", "n5");
      await says(/ended by a failed disk/u, "logs", "n4");
    },
  );

  await t.test("'quorate why no-leader': names a one-way partition as the cause", async () => {
    await quorate.succeed("partition", "n3", "--one-way");
    await says(
      /^✗ There is no leader\.\n1\. a one-way partition: messages from n3 do not reach n1, n2.*\n.*heal/u,
      "why",
      "no-leader",
    );
    await quorate.succeed("heal");
  });

  await t.test(
    "'quorate why no-leader': when three of five nodes are down, those nodes are named as the cause",
    async () => {
      await quorate.succeed("kill", "n3");
      await says(
        /^✗ There is no leader\.\n1\. n3, n4 and n5 are down.*\n.*start n3 n4 n5[^]*has 2 of the 3 pre-votes/u,
        "why",
        "no-leader",
      );
    },
  );
});
