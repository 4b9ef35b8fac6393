import assert from "node:assert/strict";
import { KvStateMachine } from "../../src/kv/kv-state-machine.ts";
import type { RaftView } from "../../src/raft/index.ts";
import { LabRequests } from "../../src/service/lab-requests.ts";
import type { RouterOptions } from "../../src/service/request-router.ts";
import { RequestRouter } from "../../src/service/request-router.ts";
import { SimClock } from "../server/sim-clock.ts";
import { openAccess } from "./open-access.ts";
import { UNASKED_BACKUPS } from "./unasked-backups.ts";

export const unused = (): never => assert.fail("this test does not expect the call");

/** A driver that stays in `view`, and does only what `overrides` provides. */
export function testDriver(
  view: RaftView,
  overrides: Partial<RouterOptions["driver"]>,
): RouterOptions["driver"] {
  return {
    beforeNextBatch: (propose) => propose(),
    live: view,
    view: () => view,
    lastApplied: 0,
    entryAt: () => null,
    propose: unused,
    isLogFull: false,
    readIndex: unused,
    leaseRead: unused,
    transferLeadership: unused,
    ...overrides,
  };
}

/** The router of a healthy node n1 without users. Using a part that `options` lacks fails the test. */
export function testRouter(
  options: Partial<RouterOptions> & Pick<RouterOptions, "driver">,
): RequestRouter {
  const clock = new SimClock();
  return new RequestRouter({
    nodeId: "n1",
    store: new KvStateMachine(),
    clock,
    wallMs: () => 1_000_000 + (options.clock ?? clock).nowMs(),
    random: { below: () => 7 },
    access: openAccess(),
    supportedLevel: () => 1,
    memberLevels: () => new Map(),
    telemetry: { noteFailure: () => {}, noteRead: () => {}, noteCommit: () => {} },
    storageState: () => "ok",
    isRetired: () => false,
    addressOf: (id) => `${id}:1`,
    setFaults: null,
    lab: new LabRequests({ driver: unused, clock, wallMs: () => 0, trace: null, faults: null }),
    backups: UNASKED_BACKUPS,
    joins: { join: unused },
    recovery: { handle: unused },
    forwarder: { forward: unused },
    membership: { change: unused },
    status: unused,
    ageMs: unused,
    missingWrite: unused,
    storageShortage: unused,
    ...options,
  });
}
