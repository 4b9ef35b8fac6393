import assert from "node:assert/strict";
import { existsSync, renameSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { clientHello } from "@quorate/wire";
import { initCluster } from "@quorate/wire/founding";
import { Dialer, systemStack } from "@quorate/wire/net";
import { GENEROUS_MS, until } from "@quorate/testkit/eventually";
import { freePorts } from "@quorate/testkit/free-ports";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { startNode } from "../../src/embedding/index.ts";

test("an embedded node keeps its auto-join id across restarts", async (t) => {
  const folder = temporaryFolder(t);
  const [first = "", second = ""] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const start = (id: string, members: Record<string, string>) =>
    startNode({ id, members, dataDirectory: join(folder, id), settings: { "auto-join": true } });
  const starting = start("n1", { n1: first });
  const { isNew } = await initCluster({
    dialer: new Dialer(),
    stack: systemStack,
    hello: clientHello("test", "test"),
    endpoints: [first],
    timeoutMs: GENEROUS_MS,
  });
  await using n1 = await starting;
  assert.ok(isNew);

  const longer = { n1: first, n2: second };
  await using n2 = await start("n2", longer);
  assert.match(n2.id, /^n2\.[\da-f]{6}$/u);
  await until("n2 votes", () => n1.status().members.some(({ id, voter }) => id === n2.id && voter));
  await n2.stop();
  await using again = await start("n2", longer);
  assert.equal(again.id, n2.id);

  await again.stop();
  const directory = join(folder, "n2");
  renameSync(directory, `${directory}.volume`);
  const waiting = start("n2", longer);
  await until("it waits", () => existsSync(join(directory, "waiting.db")));
  renameSync(directory, `${directory}.root`);
  renameSync(`${directory}.volume`, directory);
  await using mounted = await waiting;
  assert.equal(mounted.id, n2.id);
});
