import assert from "node:assert/strict";
import { once } from "node:events";
import type { Socket } from "node:net";
import { createServer } from "node:net";
import { test } from "node:test";

import { until } from "@quorate/testkit/eventually";

import { LocalQuorate } from "./local-quorate.ts";

interface Failure {
  readonly what: string;
  readonly try: readonly string[];
}

test("with one of three nodes down, membership changes that would lose the quorum are refused unless forced", async (context) => {
  const quorate = await LocalQuorate.prepare(context, 5);
  await quorate.up();
  const { leader, members } = await quorate.status();
  const [down, other] = members.map(({ id }) => id).filter((id) => id !== leader);
  assert.ok(leader !== null && down !== undefined && other !== undefined);
  const portOf = (id: string): number =>
    quorate.basePort + members.findIndex((member) => member.id === id);
  const right = `127.0.0.1:${portOf(other)}`;
  const nowhere = `127.0.0.1:${quorate.basePort + 4}`;
  await quorate.succeed("kill", down);

  await context.test(
    "member update refuses an address where nothing listens, and suggests a remedy",
    async () => {
      const update = ["member", "update", other, nowhere] as const;
      const { stderr } = await quorate.fail(1, ...update);
      assert.match(stderr, /refuses connections; start n\d there first, or force the change/u);
      assert.equal((await quorate.fail(1, ...update, "--dry-run")).stderr, stderr);
      const json = await quorate.fail(1, ...update, "-o", "json");
      const { what, try: remedies } = JSON.parse(json.stderr) as Failure;
      assert.ok(stderr.includes(what));
      assert.deepEqual(remedies, [...new Set(remedies)]);
      const ofLeader = `localhost:${portOf(leader)}`;
      const taken = await quorate.fail(1, "member", "update", other, ofLeader, "--force");
      assert.match(taken.stderr, new RegExp(`is ${leader}, not ${other}`, "u"));
    },
  );

  await context.test(
    "a CLI error mentions that a node is down only if that is why the command failed",
    async () => {
      for (const [code, ...command] of [
        [1, "member", "promote", other],
        [1, "compact", "999"],
        [1, "move-leader", "n9"],
        [7, "put", "k", "1", "--if-rev", "999"],
      ] as const) {
        const { stderr } = await quorate.fail(code, ...command);
        assert.doesNotMatch(stderr, /is down|quorate start/u);
      }
      const { stderr } = await quorate.fail(1, "move-leader", down);
      assert.match(stderr, new RegExp(`${down} did not take over.*\\n.*${down} is down`, "u"));
    },
  );

  await context.test(
    "'member remove' and 'remove-node' both refuse to remove a voter that the quorum needs",
    async () => {
      for (const command of [["member", "remove"], ["remove-node"]]) {
        // Every attempt must be refused. A new leader needs an election timeout to know who is silent.
        const exact = `1 of 2 voters respond (not ${down}), the quorum is 2`;
        await until(`the refusal "${exact}"`, async () =>
          (await quorate.fail(1, ...command, other)).stderr.includes(exact),
        );
      }
      assert.equal(await quorate.succeed("put", "k", "1"), "OK\n");
    },
  );

  await context.test(
    "after 'member update --force' sets a wrong address, the cluster survives a restart and the address can be corrected",
    async () => {
      const forced = await quorate.succeed("member", "update", other, nowhere, "--force");
      assert.match(forced, /until it responds/u);
      await quorate.succeed("restart", leader, other);
      assert.equal(await quorate.succeed("put", "k", "2", "--timeout", "20s"), "OK\n");
      const json = await quorate.succeed("member", "update", other, right, "-o", "json");
      const { change } = JSON.parse(json) as { readonly change: unknown };
      assert.deepEqual(change, { kind: "updateAddress", id: other, address: right });
      const list = await quorate.succeed("member", "list");
      assert.ok(list.includes(right) && !list.includes(nowhere), list);
    },
  );

  await context.test(
    "membership change: when the leader dies midway, the command reports an unknown outcome and suggests 'member list'",
    async () => {
      const { leader: present } = await quorate.status();
      assert.ok(present !== null);
      // It takes calls and says nothing: the leader waits for it.
      const silent = createServer();
      context.after(() => silent.close());
      const called = once(silent, "connection");
      silent.listen({ host: "127.0.0.1", port: quorate.basePort + 4 });
      const changing = quorate.run(["member", "update", other, nowhere]);
      const [socket] = (await called) as [Socket];
      await quorate.succeed("kill", present);
      socket.destroy();
      const { code, stderr } = await changing;
      assert.equal(code, 6, stderr);
      assert.match(stderr, /the membership may have changed, or may still change/u);
      assert.match(stderr, /try: .* member list/u);
    },
  );
});
