import assert from "node:assert/strict";
import { test } from "node:test";
import { QuorateClient } from "@quorate/client/lib";
import { assertCounts, EmbeddedMembers, LONG_TIMEOUT } from "./embedded-members.ts";
import { countIn, FATAL, FatalCounters } from "./lost-reply.ts";

test("every member applies an application command once, even if the leader dies before replying", async (t) => {
  const members = await EmbeddedMembers.prepare(t, 3);
  const counters = new FatalCounters();
  const nodes = await members.startThree(() => ({ counter: counters.create() }));
  const client = new QuorateClient({ endpoints: Object.values(members.founders), ...LONG_TIMEOUT });
  t.after(() => client.close());
  const before = await client.put("key", "value");
  counters.isArmed = true;
  assert.equal(countIn(await client.apply(FATAL)), 2);
  const { index, timeMs } = counters.contexts.get(2) ?? assert.fail();
  assert.equal(await client.revisionAt(new Date(timeMs)), before.revision);
  assert.ok(index > before.index);

  const failed = await Promise.race(nodes.map((node) => node.failed.then(() => node)));
  await failed.stop();
  const restarted = await members.start(failed.id, { counter: counters.create() });
  await assertCounts([restarted, ...nodes.filter((node) => node !== failed)], 2);
});
