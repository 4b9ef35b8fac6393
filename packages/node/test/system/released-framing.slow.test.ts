import assert from "node:assert/strict";
import { test } from "node:test";
import { QuorateClient } from "@quorate/client/lib";
import { Daemons } from "@quorate/testkit/daemons";
import { eventually } from "@quorate/testkit/eventually";
import { QUORATED } from "@quorate/testkit/quorated";
import { releasedPrograms } from "@quorate/testkit/released-programs";

for (const release of ["787ceaa", "179b542"] as const) {
  const programs = releasedPrograms(release);
  const skip = typeof programs === "string" ? programs : false;

  test(
    `current nodes and clients can exchange large values with those of release ${release}`,
    { skip },
    async (t) => {
      assert.ok(typeof programs !== "string");
      const released = (await import(programs.clientModule)) as {
        QuorateClient: typeof QuorateClient;
      };
      const cluster = await Daemons.start(t, { size: 3, program: programs.quorated });
      for (const node of [cluster.node("n1"), cluster.node("n2")]) {
        await node.terminate("SIGTERM");
        node.launch({ program: QUORATED });
        await cluster.waitForConvergence();
      }
      const options = { endpoints: cluster.endpoints, timeoutMs: 60_000 };
      const today = new QuorateClient(options);
      const old = new released.QuorateClient(options);
      t.after(() => Promise.all([today.close(), old.close()]));

      for (const leader of ["n1", "n3"]) {
        await eventually(`${leader} to lead`, async () => {
          await today.moveLeader(leader).catch(() => null);
          return (await cluster.currentLeaderStatus())?.nodeId === leader ? true : null;
        });
        for (const [at, [writer, reader]] of (
          [
            [today, old],
            [old, today],
          ] as const
        ).entries()) {
          const value = Buffer.alloc(1_000_000, `${leader} ${at} `);
          await writer.put("large", value);
          assert.ok(value.equals((await reader.get("large")).found?.value ?? Buffer.alloc(0)));
        }
        await cluster.waitForConvergence();
      }
    },
  );
}
