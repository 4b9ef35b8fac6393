import assert from "node:assert/strict";
import { LabRequests } from "../../src/service/lab-requests.ts";
import { systemClock } from "../../src/server/system-clock.ts";

/** For routers of tests that look into no node. */
export const UNASKED_LAB = new LabRequests({
  driver: () => assert.fail("the log was read"),
  clock: systemClock,
  wallMs: () => 0,
  trace: null,
  faults: null,
});
