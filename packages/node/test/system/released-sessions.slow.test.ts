import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { test } from "node:test";
import { QuorateClient } from "@quorate/client/lib";
import { eventually } from "@quorate/testkit/eventually";
import { releasedPrograms } from "@quorate/testkit/released-programs";
import { leaderOf, localConfigs, startOne, startServers } from "../server/local-servers.ts";

for (const commit of ["787ceaa", "179b542"] as const) {
  const released = releasedPrograms(commit);
  const skip = typeof released === "string" ? released : false;

  test(
    `after a cluster is wiped, a client of release ${commit} does not reuse another client's session`,
    { skip },
    async (t) => {
      assert.ok(typeof released !== "string");
      const { QuorateClient: OldClient } = await import(released.clientModule);
      const [config] = await localConfigs(t, 1);
      const first = await startOne(t, config);
      const connect = (): QuorateClient => {
        const client = new OldClient({ endpoints: [first.listenAddress], timeoutMs: 20_000 });
        t.after(() => client.close());
        return client;
      };
      const veteran = connect();
      await veteran.put("k", "before");
      const { currentTerm } = first.status();
      await first.stop();
      rmSync(config.dataDirectory, { recursive: true });
      // A slow sync can cost the first cluster an election, and these old clients reject a leader
      // whose term is lower than one that they have seen. Each restart raises the term.
      for (let bootstrap = true; ; bootstrap = false) {
        const second = await leaderOf([await startOne(t, { ...config, bootstrap })]);
        if (second.status().currentTerm >= currentTerm) break;
        await second.stop();
      }

      const newcomer = connect();
      for (const key of ["a", "b", "c"]) await newcomer.put(key, "newcomer");
      await veteran.put("k", "after");
      assert.equal(Buffer.from((await newcomer.get("k")).found?.value ?? []).toString(), "after");
    },
  );
}

const released = releasedPrograms("179b542");
const skip = typeof released === "string" ? released : false;

test(
  "clients of release 179b542 and of the current version cannot hold the same lock at once",
  { skip },
  async (t) => {
    assert.ok(typeof released !== "string");
    const { QuorateClient: OldClient } = await import(released.clientModule);
    const options = { endpoints: (await startServers(t, 1)).map((one) => one.listenAddress) };
    const clients: QuorateClient[] = [new OldClient(options), new QuorateClient(options)];
    t.after(() => Promise.all(clients.map((client) => client.close())));
    for (const [holder, waiter] of [clients, clients.toReversed()]) {
      assert.ok(holder !== undefined && waiter !== undefined);
      const lock = await holder.lock("m");
      await assert.rejects(waiter.lock("m", { timeoutMs: 300 }), { code: "timeout" });
      const queued = async (count: number) =>
        (await holder.list({ prefix: "m/" })).count === count || null;
      await eventually("the waiter to leave", () => queued(1));
      const waiting = waiter.lock("m");
      await eventually("the waiter", () => queued(2));
      assert.equal((await waiter.leader("m"))?.createRevision, lock.token);
      await lock.release();
      const next = await waiting;
      assert.ok(next.token > lock.token);
      await next.release();
    }
  },
);
