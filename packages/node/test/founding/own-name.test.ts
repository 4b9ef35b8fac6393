import assert from "node:assert/strict";
import { test } from "node:test";
import { configurationOf } from "@quorate/wire";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import type { RawSettings } from "../../src/config/node-config.ts";
import { parseNodeConfig } from "../../src/config/node-config.ts";
import type { Machine } from "../../src/server/own-name.ts";
import { NoNameYetError, withNodeNameAndAddresses } from "../../src/server/own-name.ts";
import { bootstrapDirectory } from "../../src/storage/index.ts";

const HOSTS: Readonly<Record<string, string>> = {
  "a.example": "10.0.0.1",
  "b.example": "10.0.0.2",
};
const SETTINGS = {
  "auto-join": true,
  insecure: true,
  "cluster-id": "prod",
  "data-dir": "no-such-directory",
  "initial-cluster": "n1=a.example:7001,n2=b.example:7001",
};

function machineOf(hostname: string, ...addresses: string[]): Machine {
  return {
    hostname: () => hostname,
    addresses: () => addresses,
    resolve: (host) => Promise.resolve(HOSTS[host]?.split(" ") ?? new Error("not found")),
  };
}

async function detectName(machine: Machine, settings: RawSettings = {}): Promise<string> {
  const config = await withNodeNameAndAddresses(
    parseNodeConfig({ ...SETTINGS, ...settings }),
    machine,
  );
  return `${config.nodeId} ${config.listenAddress} ${config.advertiseAddress}`;
}

test("name detection: a node without data finds its initial-cluster entry by host name or by address", async () => {
  const n2 = "n2 b.example:7001 b.example:7001";
  for (const hostname of ["b.example", "B", "n2", "n2.internal"]) {
    assert.equal(await detectName(machineOf(hostname)), n2);
  }
  assert.equal(await detectName(machineOf("box", "127.0.0.1", "10.0.0.2")), n2);
  assert.equal(await detectName(machineOf("a"), { advertise: "b.example:7001" }), n2);
  const everywhere = await detectName(machineOf("b"), { listen: "0.0.0.0:7001" });
  assert.equal(everywhere, "n2 0.0.0.0:7001 b.example:7001");
});

test("name detection: a StatefulSet pod missing from initial-cluster infers its own address from the listed pods' addresses", async () => {
  const pods = { "initial-cluster": "db-0=db-0.db.svc:7001,db-1=db-1.db.svc:7001" };
  assert.equal(await detectName(machineOf("db-4"), pods), "db-4 db-4.db.svc:7001 db-4.db.svc:7001");
});

test("node name detection: fails unless exactly one member in initial-cluster matches this machine", async () => {
  await assert.rejects(
    detectName(machineOf("b.other", "10.0.0.9")),
    /lists neither .* \(b\.other\)/u,
  );
  await assert.rejects(
    detectName(machineOf("box", "10.0.0.1", "10.0.0.2")),
    /n1, n2 are all on this/u,
  );
  await assert.rejects(detectName(machineOf("box")), NoNameYetError, "its address may still come");
  const unresolved = { "initial-cluster": "n1=later.example:7001" };
  await assert.rejects(detectName(machineOf("box"), unresolved), NoNameYetError);
});

test("name detection: a node with data takes its name from the data directory, not from the machine", async (t) => {
  const directory = temporaryFolder(t);
  const configuration = configurationOf({ voters: [] });
  const nodeId = "n2.0a1b2c";
  bootstrapDirectory({ directory, clusterId: "prod", nodeId, configuration, addresses: new Map() });
  const own = await detectName(machineOf("a.example"), { "data-dir": directory });
  assert.equal(own, "n2 b.example:7001 b.example:7001");
});

test("auto-join: incomplete or conflicting node settings are rejected", () => {
  const parse = (settings: RawSettings) => parseNodeConfig({ ...SETTINGS, ...settings });
  assert.equal(parse({ name: "n4", advertise: "d.example:1" }).listenAddress, "d.example:1");
  assert.throws(() => parse({ name: "n4" }), /does not include this node/u);
  assert.throws(
    () => parse({ bootstrap: true }),
    /bootstrap: cannot be set together with auto-join/u,
  );
  assert.throws(() => parse({ join: true }), /join: cannot be set together with auto-join/u);
  assert.throws(() => parse({ name: "n".repeat(58), advertise: "d:1" }), /too long a name/u);
  assert.throws(() => parse({ "auto-join": false }), /name: is missing/u);
});
