import assert from "node:assert/strict";
import { Daemons } from "@quorate/testkit/daemons";
import { until } from "@quorate/testkit/eventually";
import { testWithRelease } from "@quorate/testkit/released-programs";

for (const release of ["179b542", "e7590cb8", "1302743b"] as const) {
  testWithRelease(release, "its node tells a free lock from a held one", async (t, released) => {
    const { client } = await Daemons.start(t, { size: 1, program: released.quorated });
    const first = await client.lock("m");
    let isSecondHeld = false;
    const second = client.lock("m").finally(() => (isSecondHeld = true));
    await until("the waiter", async () => (await client.list({ prefix: "m/" })).count === 2);
    assert.equal(await client.tryLock("m"), null);
    assert.equal(isSecondHeld, false);
    await first.release();
    assert.ok((await second).token > first.token);
  });
}
