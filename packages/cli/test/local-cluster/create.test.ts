import assert from "node:assert/strict";
import { type AddressInfo, createServer } from "node:net";
import { once } from "node:events";
import { join } from "node:path";
import { test } from "node:test";

import { claimPorts } from "@quorate/testkit/free-ports";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { readClusterFile } from "../../src/local-cluster/folders/cluster-file.ts";
import { checkRequestedSettings, createCluster } from "../../src/local-cluster/create.ts";
import { findFreeBasePort, findPortOwner } from "../../src/local-cluster/processes/ports.ts";

const HOST = "127.0.0.1";

async function freeBasePort(): Promise<number> {
  const port = await findFreeBasePort(HOST, 3, (await claimPorts(10_000, 20_000, 100)).firstPort);
  assert.ok(port !== null);
  return port;
}

test("createCluster: assigns consecutive ports and a unique cluster ID, and saves them in cluster.json", async (context) => {
  const stateRoot = temporaryFolder(context);
  const basePort = await freeBasePort();
  const shape = { nodeCount: 3, basePort, directory: null };
  const cluster = await createCluster(stateRoot, "demo", shape);
  assert.deepEqual(readClusterFile(stateRoot, "demo"), cluster.file);
  assert.deepEqual(
    cluster.nodes().map(({ id, address, state }) => ({ id, address, state })),
    [0, 1, 2].map((offset) => ({
      id: `n${offset + 1}`,
      address: `${HOST}:${basePort + offset}`,
      state: "down",
    })),
  );
  const other = await createCluster(stateRoot, "other", shape);
  assert.notEqual(other.file.clusterId, cluster.file.clusterId);
});

test("createCluster: if a port is in use, the error names the owning process and suggests free ports", async (context) => {
  const stateRoot = temporaryFolder(context);
  const server = createServer().listen(0, HOST);
  context.after(() => server.close());
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  await assert.rejects(
    createCluster(stateRoot, "demo", { nodeCount: 1, basePort: port, directory: null }),
    (error: { code: string; message: string; remedies: string[] }) => {
      assert.equal(error.code, "localConflict");
      if (process.platform === "linux") {
        assert.ok(error.message.includes(`(pid ${process.pid})`), error.message);
        assert.equal(findPortOwner(port)?.pid, process.pid);
      }
      assert.match(error.remedies[0] ?? "", /^repeat this command with --base-port \d+$/u);
      return true;
    },
  );
  assert.equal(readClusterFile(stateRoot, "demo"), null);
});

test("an existing local cluster is reused unless the user asks for a different node count, port or directory", async (context) => {
  const stateRoot = temporaryFolder(context);
  const basePort = await freeBasePort();
  const cluster = await createCluster(stateRoot, "demo", {
    nodeCount: 3,
    basePort,
    directory: null,
  });
  checkRequestedSettings(cluster, { nodeCount: null, basePort: null, directory: null });
  checkRequestedSettings(cluster, { nodeCount: 3, basePort, directory: join(stateRoot, "demo") });
  for (const shape of [
    { nodeCount: 5, basePort: null, directory: null },
    { nodeCount: null, basePort: basePort + 1, directory: null },
    { nodeCount: null, basePort: null, directory: "/elsewhere" },
  ]) {
    assert.throws(() => checkRequestedSettings(cluster, shape), { code: "localConflict" });
  }
});
