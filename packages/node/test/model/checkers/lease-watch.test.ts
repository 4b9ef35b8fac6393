import assert from "node:assert/strict";
import { test } from "node:test";
import type { Configuration, RaftMessage } from "@quorate/wire";
import { configurationOf } from "@quorate/wire";
import { simulate } from "../../../../sim/src/campaign/simulation.ts";
import { KvStateMachine } from "../../../src/kv/kv-state-machine.ts";
import { GRACE_MAX_MS } from "../../../src/service/writes/outages.ts";
import { checkTimestamp } from "../../../../sim/src/checkers/cluster-time.ts";
import {
  checkLeaseRead,
  checkLeaseQuorum,
  LeaseMonitor,
} from "../../../src/model/checkers/lease-monitor.ts";
import { viewOf } from "./view-of.ts";
import { assertViolates } from "./violates.ts";
import { appendEntries } from "../../harness/hand-driven/server-under-test.ts";

const STALL_MS = 20;

function heartbeat(term: number, round: number): RaftMessage {
  return appendEntries({ term, leaderId: "n1", round });
}

/** A leader of term 2 that sends round 5, and stands still for `pauseMs`. */
function pausedFor(pauseMs: number): LeaseMonitor {
  const process = { isPaused: false, atMs: 100, bootMs: () => process.atMs };
  const watch = new LeaseMonitor("n1", STALL_MS, process);
  watch.messageSent(heartbeat(2, 5));
  watch.messageSent(heartbeat(1, 9));
  watch.beforePause();
  process.isPaused = true;
  process.atMs += pauseMs;
  watch.beforeResume();
  process.isPaused = false;
  return watch;
}

test("read lease checker: catches a leader that, after a process pause, still relies on heartbeats from before the pause (Diss. §6.4.1)", () => {
  const watch = pausedFor(STALL_MS + 1);
  watch.check(viewOf({ currentTerm: 2, confirmedRound: 6 }));
  watch.check(viewOf({ currentTerm: 3, confirmedRound: 1 }));
  assertViolates("Fresh Reads", () => watch.check(viewOf({ currentTerm: 2, confirmedRound: 5 })));
});

test("LeaseMonitor: a read lease stays valid after a short process pause (Diss. §6.4.1)", () => {
  pausedFor(STALL_MS).check(viewOf({ currentTerm: 2, confirmedRound: 5 }));
});

test("read lease checker: during a lease, a majority of both the old and the new voters must refuse to vote (Diss. §6.4.1)", () => {
  const members = configurationOf({
    voters: ["n1", "n2", "n3"],
    votersOutgoing: ["n3", "n4", "n5"],
  });
  const check = (inForce: readonly Configuration[], ids: readonly string[]): void => {
    checkLeaseQuorum("n1", inForce, (id) => ids.includes(id));
  };
  check([members], ["n1", "n3", "n4"]);
  check([members], ["n1", "n2", "n4", "n5"]);
  for (const ids of [["n1", "n2", "n3"], ["n3", "n4", "n5"], ["n3"], []]) {
    assertViolates("Fresh Reads", () => check([members], ids));
  }
  // The configuration after the joint one is in force before it is committed.
  check([members, configurationOf({ voters: ["n1", "n2", "n3"] })], ["n1", "n2"]);
});

test("read lease checker: catches a read that could return stale data (Diss. §6.4.1)", () => {
  checkLeaseRead("n1", { readIndex: 7, lastApplied: 7 }, 7);
  assertViolates("Fresh Reads", () => checkLeaseRead("n1", { readIndex: 7, lastApplied: 6 }, 5));
  assertViolates("Fresh Reads", () => checkLeaseRead("n1", { readIndex: 7, lastApplied: 7 }, 8));
});

test("timestamp checker: catches a log timestamp that jumps back too far (Diss. §6.3)", () => {
  checkTimestamp("n1", 7, 7 + GRACE_MAX_MS);
  assertViolates("Monotone Progress", () => checkTimestamp("n1", 6, 7 + GRACE_MAX_MS));
});

/** A store whose cluster time jumps ahead at every read. */
class RacingStore extends KvStateMachine {
  #looks = 0;

  override get clusterTimeMs(): number {
    this.#looks += 1;
    return super.clusterTimeMs + this.#looks * (GRACE_MAX_MS + 1);
  }
}

test("seeded bug: the simulator catches command timestamps that jump too far backwards (Diss. §6.3)", async () => {
  const parts = { createStateMachine: () => new RacingStore() };
  const { failure } = await simulate(1, { parts, overrides: { fabric: "messages" } });
  assert.equal(failure?.invariant, "Monotone Progress");
  assert.match(failure.message, /^n\d+ stamps a command with \d+ ms, but has applied one at/u);
});
