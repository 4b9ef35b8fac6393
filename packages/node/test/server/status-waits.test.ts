import assert from "node:assert/strict";
import { test } from "node:test";
import { leaderOf, startServers } from "./local-servers.ts";
import { RawClient } from "./raw-client.ts";

test("server: a Status request that waits for leadership (leadWaitMs) blocks on a follower and returns at once on a leader", async (t) => {
  const servers = await startServers(t, 3);
  const leader = await leaderOf(servers);
  const follower = servers.find((server) => server !== leader);
  assert.ok(follower !== undefined);
  /** Which of the two is answered first: the one that may wait, or a plain one behind it. */
  const firstAnswered = async (address: string): Promise<string> => {
    const client = await RawClient.connect(address);
    t.after(() => client.close());
    const waiting = client.send({ type: "Status", leadWaitMs: 200 });
    client.send({ type: "Status" });
    await client.until(() => (client.replies.length === 2 ? true : undefined));
    return client.replies[0]?.requestId === waiting ? "waiting" : "plain";
  };

  assert.equal(await firstAnswered(follower.listenAddress), "plain");
  assert.equal(await firstAnswered(leader.listenAddress), "waiting");
});
