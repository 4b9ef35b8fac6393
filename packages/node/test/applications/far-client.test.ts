import assert from "node:assert/strict";
import { sceneTest } from "./scene.ts";

for (const roundTripMs of [400, 900]) {
  sceneTest(
    `a client reads, writes and locks over a round trip of ${roundTripMs} ms`,
    async (scene) => {
      const cluster = await scene.cluster();
      const line = { bytesPerMs: 1000, delayUs: roundTripMs * 500 };
      scene.streams.links.limit("far", { up: line, down: line });
      const { client } = scene.program("far", { endpoints: cluster.endpoints, timeoutMs: 15_000 });
      await scene.until(client.put("a", "1"), 15_000);
      for (let round = 0; round < 3; round += 1) {
        assert.equal((await scene.until(client.get("a"), 2 * roundTripMs)).found?.text(), "1");
      }
      await scene.until((await scene.until(client.lock("m"), 15_000)).release());
    },
  );
}
