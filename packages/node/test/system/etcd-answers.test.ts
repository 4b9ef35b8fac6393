import assert from "node:assert/strict";
import { test } from "node:test";
import { record } from "../etcd-model/record.ts";
import { installedVersion } from "../etcd-model/recording/etcd-process.ts";
import { readRecorded } from "../etcd-model/recording/recorded.ts";

test("recorded-answers.jsonl: etcd still answers so", async (t) => {
  const recorded = readRecorded();
  const version = installedVersion();
  if (version !== recorded.etcd.version) {
    t.skip(`needs etcd ${recorded.etcd.version}; here is ${version ?? "none"}`);
    return;
  }
  assert.deepEqual(await record(), recorded);
});
