import assert from "node:assert/strict";
import { record } from "../../packages/node/test/etcd-model/record.ts";
import { readRecorded } from "../../packages/node/test/etcd-model/recording/recorded.ts";
import { report } from "../deploy/terminal.ts";
import { etcdVersion } from "./real-etcd.ts";
import type { Part } from "./stage.ts";

export const RECORDING: Part = {
  name: "recording",
  what: "a real etcd gives the recorded answers that the tests compare Quorate with",
  needs: ["etcd"],
  install: "Debian: etcd-server",
  prove: async (stage) => {
    const recorded = readRecorded();
    const version = await etcdVersion(stage);
    if (version !== recorded.etcd.version) {
      report("skipped", `the recording needs etcd ${recorded.etcd.version}, not ${version}`);
      return;
    }
    assert.deepEqual(await record(), recorded);
    report("ok", `etcd ${version} gives all ${recorded.operations.length} recorded answers`);
  },
};
