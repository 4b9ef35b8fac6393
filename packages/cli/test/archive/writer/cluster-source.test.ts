import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { QuorateClient } from "@quorate/client/lib";
import { until } from "@quorate/testkit/eventually";
import { GENEROUS_TIMEOUT_MS } from "@quorate/testkit/manual-time";
import { LARGE_REVISIONS_CAPABILITY, type ReadEntriesReply } from "@quorate/wire";
import { cluster, refusal } from "../../../../client/test/scripted-node.ts";
import { clusterSource } from "../../../src/archive/writer/cluster-source.ts";
import { ModelCluster } from "./model-cluster.ts";
import { VirtualClock } from "./virtual-clock.ts";

const EMPTY = new ModelCluster(new VirtualClock()).read(null);

/** Three nodes. `next` gives the reply to each read, whichever node gets it; null refuses. */
async function createSource(t: TestContext, next: () => Partial<ReadEntriesReply> | null) {
  const scripted = await cluster(t);
  for (const node of scripted.nodes) {
    node.capabilities = [...node.capabilities, LARGE_REVISIONS_CAPABILITY];
    node.react = (request) => {
      if (request.type !== "ReadEntries") return scripted.answer(node, request);
      const [reply, { requestId }] = [next(), request];
      return reply === null ? refusal(requestId, "invalid") : { ...EMPTY, ...reply, requestId };
    };
  }
  const client = new QuorateClient({ endpoints: scripted.endpoints, credentials: false });
  t.after(() => client.close());
  return clusterSource(client, GENEROUS_TIMEOUT_MS);
}

test("archiver: when one node has compacted the needed log entries, they are read from another member of the same cluster", async (t) => {
  let replies: (Partial<ReadEntriesReply> | null)[] = [];
  const source = await createSource(t, () => replies.shift() ?? null);
  // The source gives up on a member after a second, which a busy machine may need.
  await until("the entries", async () => {
    replies = [
      { isCompacted: true },
      null,
      { origin: "other", records: Buffer.of(1) },
      { records: Buffer.of(2) },
    ];
    const { records } = await source.read(null, t.signal);
    assert.notEqual(records[0], 1);
    return records[0] === 2;
  });
});

test("archiver: after a failed search for the leader, the next read goes to a follower without a new search", async (t) => {
  let isFirst = true;
  let hasLeader = false;
  const source = await createSource(t, () => {
    const isLeader = hasLeader && !isFirst;
    isFirst = false;
    return { summary: { isLeader, isRoutine: true, stamps: null } };
  });
  await source.read(null, t.signal);
  t.mock.method(performance, "now", () => 0);
  [isFirst, hasLeader] = [true, true];
  assert.equal((await source.read(null, t.signal)).summary?.isLeader, false);
});

test("archive source: throws a RequestError if the cluster refuses a backup request", async (t) => {
  const source = await createSource(t, () => null);
  await assert.rejects(
    source.withBackup(t.signal, () => assert.fail()),
    { name: "RequestError" },
  );
});
