import assert from "node:assert/strict";
import { test } from "node:test";
import type { LinkFault } from "@quorate/wire";
import { FaultSwitch } from "../../src/faults/fault-switch.ts";
import { silentLogger } from "../../src/reports/log.ts";
import { SimClock } from "../server/sim-clock.ts";
import { Machine } from "../server/sim-machine.ts";

const RULE: LinkFault = { peer: "n2", direction: "to", dropRate: 1, delayMs: 0 };

test("FaultSwitch: refuses after stop, and leaves no timer behind", () => {
  const clock = new SimClock();
  const applied: (readonly LinkFault[])[] = [];
  const apply = (rules: readonly LinkFault[]): void => void applied.push(rules);
  const faults = new FaultSwitch({ nodeId: "n1", clock, log: silentLogger(), apply });
  assert.equal(faults.set([RULE], 100).kind, "set");
  faults.stop();
  assert.equal(faults.set([], 0).kind, "refused");
  assert.equal(faults.set([RULE], 100).kind, "refused");
  clock.pass(1000);
  assert.deepEqual(applied, [[RULE]]);
});

test("FaultSwitch: the time that the machine sleeps counts, and faults do not outlast it by much", () => {
  const machine = new Machine();
  const applied: number[] = [];
  const faults = new FaultSwitch({
    nodeId: "n1",
    clock: machine.clock,
    log: silentLogger(),
    apply: (rules) => void applied.push(rules.length),
  });
  faults.set([RULE], 600_000);
  machine.pass(10_000);
  assert.deepEqual(applied, [1]);
  machine.sleep(600_000);
  machine.pass(1100);
  assert.deepEqual(applied, [1, 0]);
});
