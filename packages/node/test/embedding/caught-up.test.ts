import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { test } from "node:test";
import { EmbeddedMembers } from "./embedded-members.ts";

test("caughtUp: rejects with a distinct code on timeout, on abort and when the node stops", async (t) => {
  const members = await EmbeddedMembers.prepare(t, 2);
  const node = await members.start("a");
  await assert.rejects(node.caughtUp({ timeoutMs: 20 }), { name: "RequestError", code: "timeout" });
  await assert.rejects(node.caughtUp({ timeoutMs: Number.NaN }), { code: "invalid" });
  const controller = new AbortController();
  const { signal } = controller;
  const canceled = node.caughtUp({ signal });
  controller.abort("enough");
  await assert.rejects(canceled, { code: "canceled", cause: "enough" });
  await assert.rejects(node.caughtUp({ signal }), { code: "canceled" });
  assert.deepEqual(getEventListeners(signal, "abort"), []);
  await Promise.all([node.caughtUp({ timeoutMs: Infinity }), members.start("b")]);
  await node.stop();
  await assert.rejects(node.caughtUp(), { code: "stopping" });
});
