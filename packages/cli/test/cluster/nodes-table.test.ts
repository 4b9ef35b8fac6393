import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";

import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { Hints } from "../../src/shell/hints.ts";
import { LocalCluster } from "../../src/local-cluster/local-cluster.ts";
import { writeRunFile } from "../../src/local-cluster/folders/run-file.ts";
import { processTable } from "../../src/cluster/reports/nodes-table.ts";
import { storeCluster } from "../local-cluster/stored-folders.ts";

test("'quorate ps': under npx, 'quorate down' in a node's exit reason is not rewritten as 'npx quorate down'", (context) => {
  const stateRoot = temporaryFolder(context);
  const { directory, createdAt } = storeCluster(stateRoot, "demo");
  writeRunFile(join(directory, "nodes", "n1"), {
    pid: 1,
    startTime: "0",
    bootId: null,
    address: "127.0.0.1:1",
    softwareVersion: null,
    startedAt: createdAt,
    lastExit: { at: createdAt, reason: "SIGTERM by quorate down" },
  });
  const cluster = LocalCluster.open(stateRoot, "demo") ?? assert.fail("it was not found");
  const hints = new Hints("npx quorate", () => true);
  hints.setCluster("demo");
  const { rows } = processTable([cluster], { paint: (_tone, text) => text, hints }, 0);
  assert.equal(rows[0]?.[2], "down (SIGTERM by quorate down)");
});
