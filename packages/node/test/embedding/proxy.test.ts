import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { test } from "node:test";
import { QuorateClient, type QuorateClientOptions } from "@quorate/client/lib";
import { startCluster } from "../../src/embedding/index.ts";
import { LONG_TIMEOUT } from "./embedded-members.ts";

for (const options of [{ secure: true }, { daemons: true }]) {
  test(`proxy ${JSON.stringify(options)}: a cut loses one reply, stops only its own clients, and heals`, async () => {
    await using cluster = await startCluster(options);
    const [proxy, other] = [await cluster.proxy(), await cluster.proxy()];
    const copied = JSON.parse(JSON.stringify(proxy.clientOptions)) as QuorateClientOptions;
    await using client = new QuorateClient(copied);
    const stored = async (key: string) => (await other.client.get(key, LONG_TIMEOUT)).found;

    const cut = proxy.cutWhen(async () => (await stored("a")) !== null);
    const abort = new AbortController();
    const put = client.put("a", "1", { ...LONG_TIMEOUT, signal: abort.signal });
    assert.equal(await cut, true);
    await assert.rejects(proxy.client.put("during", "1", { timeoutMs: 200 }));
    abort.abort();
    await assert.rejects(put, { outcome: "unknown" });

    await cluster.heal();
    await client.put("b", "1", LONG_TIMEOUT);
    assert.deepEqual([(await stored("a"))?.version, await stored("during")], [1, null]);
  });
}

test("proxy: a faulty condition rejects cutWhen and cuts nothing, and stop closes everything", async () => {
  await using cluster = await startCluster({ size: 1 });
  const proxy = await cluster.proxy();
  const faulty = [
    [() => assert.fail("oops"), /oops/u],
    [() => "yes", /true or false/u],
    [true, /needs a function/u],
  ] as const;
  for (const [condition, message] of faulty) {
    const rejected = assert.rejects(proxy.cutWhen(condition as () => never), message);
    await proxy.client.put("a", "1", LONG_TIMEOUT);
    await rejected;
  }
  const never = proxy.cutWhen(() => false);
  await cluster.stop();
  assert.equal(await never, false);
  await assert.rejects(proxy.client.get("a"), { code: "closed" });
  await assert.rejects(cluster.proxy(), /has been stopped/u);
  const port = Number(proxy.clientOptions.endpoints?.[0]?.split(":")[1]);
  await assert.rejects(once(connect(port, "127.0.0.1"), "connect"), { code: "ECONNREFUSED" });
});
