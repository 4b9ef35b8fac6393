import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { until } from "@quorate/testkit/eventually";
import { LocalQuorate } from "./local-quorate.ts";

test("when the data files of all running nodes are deleted, 'snapshot save --stale' can still rescue the data", async (t) => {
  const quorate = await LocalQuorate.prepare(t, 13);
  const httpPort = quorate.basePort + 10;
  await quorate.up("--http-listen", String(httpPort));
  const lose = async (id: string): Promise<void> => {
    rmSync(join(quorate.nodeDirectory(id), "data"), { recursive: true });
    await until(`${id} to notice`, async () =>
      (await quorate.status()).members.some((one) => one.id === id && one.health === "lost files"),
    );
  };
  const ask = (path: string): Promise<Response> => fetch(`http://127.0.0.1:${httpPort}/${path}`);

  await quorate.makeLeader("n1");
  await lose("n1");
  await quorate.succeed("put", "order", "paid", "--timeout", "1m");
  assert.equal((await ask("livez")).status, 200, "a restart would destroy its memory");
  assert.equal((await ask("readyz/data_corruption")).status, 503);
  assert.match(await (await ask("metrics")).text(), /^quorate_disk_state\{state="lost"\} 1$/mu);

  await lose("n2");
  assert.notEqual((await quorate.run(["put", "order", "sent", "--timeout", "1s"])).code, 0);
  await lose("n3");
  for (const command of ["status", "why", "recover"]) {
    const { stdout, stderr } = await quorate.run([command]);
    assert.match(stdout + stderr, /snapshot save rescue\.snap --stale/u);
  }
  const backup = join(quorate.stateHome, "rescue.snap");
  await quorate.succeed("snapshot", "save", backup, "--stale");
  await quorate.up("--fresh", "--from", backup, "--yes");
  assert.match(await quorate.succeed("get", "order"), /paid/u);
});
