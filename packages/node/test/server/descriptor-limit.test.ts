import assert from "node:assert/strict";
import { test } from "node:test";
import { capConnections } from "../../src/server/descriptor-limit.ts";

test("capConnections: reserves file descriptors for the node, but always allows some connections", () => {
  assert.equal(capConnections(4096, 1_048_576), 4096);
  assert.equal(capConnections(4096, null), 4096, "the system does not tell");
  assert.ok(capConnections(4096, 1024) <= 1024 - 100);
  assert.ok(capConnections(4096, 20) > 0);
  assert.ok(capConnections(4096) > 0, "as this system tells");
});
