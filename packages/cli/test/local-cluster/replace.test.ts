import assert from "node:assert/strict";
import { test } from "node:test";

import { inheritSettings } from "../../src/commands/local/old-cluster.ts";
import type { ClusterFile } from "../../src/local-cluster/folders/cluster-file.ts";

const NO_FLAGS = { nodeCount: null, basePort: null, directory: null };

/** n1 was at port 7201, and has been removed. */
const CLUSTER: ClusterFile = {
  name: "demo",
  clusterId: "demo-1",
  createdAt: "2026-01-01T00:00:00.000Z",
  directory: "/state/demo",
  nodes: [2, 3].map((n) => ({ id: `n${n}`, host: "127.0.0.1", port: 7200 + n, joining: false })),
  removedIds: ["n1"],
  bootstrapped: true,
  etcdPortOffset: 100,
};

test("up --fresh: reuses the old cluster's base port unless a flag overrides it", () => {
  assert.partialDeepStrictEqual(inheritSettings(CLUSTER, NO_FLAGS), {
    basePort: 7201,
    etcdPort: 7301,
  });
  const moved = inheritSettings(CLUSTER, { ...NO_FLAGS, basePort: 8001 });
  assert.partialDeepStrictEqual(moved, { basePort: 8001, etcdPort: 7301 });
});
