import assert from "node:assert/strict";
import { test } from "node:test";
import { LIMITS } from "@quorate/wire";

import { HeldLeases } from "../../src/transfer/held-leases.ts";

const FUTURE_MS = Date.UTC(2200, 0);
const held = (): Promise<boolean> => Promise.resolve(false);
const finished = (): Promise<boolean> => Promise.resolve(true);

test("import: only a held upgrade refuses more future seconds than there are leases", async () => {
  const leases = new HeldLeases();
  leases.add(1000);
  for (let second = 1; second <= LIMITS.leases.value; second++) {
    leases.add(FUTURE_MS + 1000 * second);
    leases.add(FUTURE_MS + 1000 * second - 500);
  }
  await leases.refuseIfTooMany(held);
  leases.add(FUTURE_MS);
  await assert.rejects(leases.refuseIfTooMany(held), /more different times/u);
  await leases.refuseIfTooMany(finished);
});
