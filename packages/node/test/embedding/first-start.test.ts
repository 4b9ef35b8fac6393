import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { startNode } from "../../src/embedding/index.ts";
import { EmbeddedMembers, LONG_TIMEOUT } from "./embedded-members.ts";

test("startNode: founds a cluster only with bootstrap, which existing data refuses", async (t) => {
  const { folder, founders: members } = await EmbeddedMembers.prepare(t, 1);
  const options = { id: "a", members, dataDirectory: join(folder, "a") };
  await assert.rejects(startNode(options), {
    code: "notBootstrapped",
    message: /holds no data.*bootstrap: true/su,
  });
  assert.equal(existsSync(options.dataDirectory), false);

  await using first = await startNode({ ...options, bootstrap: true });
  await first.client.put("key", "kept", LONG_TIMEOUT);
  await first.stop();
  for (const again of [{ bootstrap: true }, { settings: { bootstrap: true } }]) {
    await assert.rejects(startNode({ ...options, ...again }), { code: "alreadyBootstrapped" });
  }
  await using second = await startNode(options);
  assert.equal((await second.client.get("key", LONG_TIMEOUT)).found?.text(), "kept");
});

test("startNode: refuses an address beyond loopback before it creates anything", async (t) => {
  const { folder } = await EmbeddedMembers.prepare(t, 1);
  const dataDirectory = join(folder, "a");
  const options = { id: "a", members: { a: "192.0.2.1:7001" }, dataDirectory, bootstrap: true };
  await assert.rejects(startNode(options), { name: "ConfigError", message: /^secure: /u });
  assert.equal(existsSync(dataDirectory), false);
});
