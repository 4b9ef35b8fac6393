import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";

import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { writeClusterFile } from "../../src/local-cluster/folders/cluster-file.ts";
import { readStoredCluster } from "../../src/local-cluster/folders/stored-cluster.ts";
import { storeCluster } from "./stored-folders.ts";

test("cluster.json: an ID that is empty or allows path traversal is reported as damage", (context) => {
  const stateRoot = temporaryFolder(context);
  const file = storeCluster(stateRoot, "demo");
  for (const id of ["", "\0", "..", "n1/../../other"]) {
    const nodes = [{ id, host: "127.0.0.1", port: 1, joining: false }];
    for (const change of [{ clusterId: id }, { removedIds: [id] }, { nodes }]) {
      writeClusterFile(stateRoot, { ...file, ...change });
      assert.throws(
        () => readStoredCluster(join(stateRoot, "demo"), "demo"),
        /is damaged: .* ids?$/u,
      );
    }
  }
});
