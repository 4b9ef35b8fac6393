import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { QuorateClient } from "@quorate/client/lib";
import { EmbeddedMembers, LONG_TIMEOUT } from "./embedded-members.ts";

for (const isRestored of [false, true]) {
  const kind = isRestored ? "a restored copy of its own" : "another cluster";
  test(`a client behind a tunnel does not move to ${kind} at the advertised address`, async (t) => {
    const members = await EmbeddedMembers.prepare(t, 1);
    const tunnel = members.spareAddress;
    const far = await members.start("a", { settings: { listen: tunnel } });
    await using client = new QuorateClient({ endpoints: [tunnel] });
    await client.put("order", "1", LONG_TIMEOUT);
    const backup = join(members.folder, "far.snap");
    await client.saveBackup(backup, LONG_TIMEOUT);
    await far.stop();

    const near = await members.start("a", {
      dataDirectory: join(members.folder, "near"),
      ...(isRestored ? { restoreFrom: backup } : { bootstrap: true }),
    });
    await near.client.put("order", "near", LONG_TIMEOUT);
    for (const value of ["2", "3"]) {
      await assert.rejects(client.put("order", value, { timeoutMs: 1000 }), (error) => {
        assert.notEqual((error as { code: string }).code, "historyChanged");
        return true;
      });
    }
    await members.start("a", { settings: { listen: tunnel } });
    assert.equal((await client.get("order", LONG_TIMEOUT)).found?.text(), "1");
    assert.equal((await near.client.get("order")).found?.text(), "near");
  });
}
