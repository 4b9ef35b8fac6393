import assert from "node:assert/strict";
import { test } from "node:test";

import { LocalQuorate } from "./local-quorate.ts";

test("'quorate bench failover': leaves the cluster healthy and deletes its test keys", async (context) => {
  const quorate = await LocalQuorate.prepare(context);
  await quorate.up();
  const failOver = async (flag: string) => {
    const { code, stdout, stderr } = await quorate.runApart([
      "bench",
      "failover",
      "--prefix",
      "größe/",
      "--rounds",
      "2",
      "--timeout",
      "20s",
      flag,
    ]);
    assert.equal(code, 0, stderr);
    assert.match(stdout, /^writes stopped for p50 /u);
    await quorate.succeed("status", "--wait", "healthy", "--timeout", "20s");
    return await quorate.status();
  };
  const pids = () => quorate.livingProcesses().map(({ pid }) => pid);
  const [before, first] = [await quorate.status(), pids()];
  assert.ok(Number((await failOver("--cut")).term) > Number(before.term));
  assert.deepEqual(pids(), first);
  assert.equal((await failOver("--follower")).up, 3);
  assert.notDeepEqual(pids(), first);
  assert.equal(await quorate.succeed("get", "bench/", "--prefix", "--count-only"), "0\n");
});
