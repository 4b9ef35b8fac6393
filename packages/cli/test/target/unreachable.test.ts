import assert from "node:assert/strict";
import { test } from "node:test";

import { QuorateClient, RequestError } from "@quorate/client/lib";

import { freePorts } from "@quorate/testkit/free-ports";
import { steppedPlatform } from "@quorate/testkit/manual-time";
import { reportCluster } from "../../src/cluster/health/cluster-report.ts";
import { explainFailure } from "../../src/target/request-failure.ts";
import { DEFAULT_ENDPOINT_SOURCE, noReplyError } from "../../src/target/unreachable.ts";
import type { Target } from "../../src/cluster/target.ts";

const targetAt = (port: number, endpointsSource: string): Target => ({
  endpoints: [`127.0.0.1:${port}`],
  endpointsSource,
  cluster: null,
});

test("when no node replies, quorate up is suggested only if the default endpoints were used", () => {
  const nobody = reportCluster([]);
  const begun = noReplyError(targetAt(7001, DEFAULT_ENDPOINT_SOURCE), nobody);
  assert.deepEqual(begun.remedies, ["quorate up", "quorate ps -a"]);
  const named = noReplyError(targetAt(7001, "from --endpoints"), nobody);
  assert.deepEqual(named.remedies, ["check the addresses, and that the nodes are running"]);
});

test("when no cluster is running, a command reports the refused connection once and suggests 'quorate up'", async () => {
  const [port] = await freePorts(1);
  const target = targetAt(port, DEFAULT_ENDPOINT_SOURCE);
  const client = new QuorateClient(
    { endpoints: [...target.endpoints], timeoutMs: 2000 },
    steppedPlatform(10),
  );
  const error: unknown = await client.get("key").catch((reason: unknown) => reason);
  await client.close();
  assert.ok(error instanceof RequestError);
  const explained = await explainFailure({ error, target, tookMs: 2000, isWrite: false });
  assert.deepEqual(explained.why, [
    `127.0.0.1:${port}: connection refused (ECONNREFUSED)`,
    `endpoints: ${DEFAULT_ENDPOINT_SOURCE}`,
  ]);
  assert.equal(explained.remedies[0], "quorate up");
});
