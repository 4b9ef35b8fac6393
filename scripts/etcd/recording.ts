import assert from "node:assert/strict";
import { record } from "../../packages/node/test/etcd-model/record.ts";
import { readRecorded } from "../../packages/node/test/etcd-model/recording/recorded.ts";
import { report } from "../deploy/terminal.ts";
import { etcdVersion } from "./real-etcd.ts";
import type { ProgramProof } from "./testbed.ts";

export const RECORDING: ProgramProof = {
  name: "recording",
  description: "a real etcd gives the recorded answers that the tests compare Quorate with",
  needs: ["etcd"],
  install: "Debian: etcd-server",
  prove: async (testbed) => {
    const recorded = readRecorded();
    const version = await etcdVersion(testbed);
    if (version !== recorded.etcd.version) {
      report("skipped", `the recording needs etcd ${recorded.etcd.version}, not ${version}`);
      return;
    }
    assert.deepEqual(await record(), recorded);
    report("ok", `etcd ${version} gives all ${recorded.operations.length} recorded answers`);
  },
};
