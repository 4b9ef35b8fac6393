import assert from "node:assert/strict";
import { test } from "node:test";
import type { LinkFault } from "@quorate/wire";
import { systemRandom } from "../../src/server/system-random.ts";
import { LinkFaultInjector } from "../../src/transport/link-fault-injector.ts";
import { SimClock } from "../server/sim-clock.ts";

function slow(delayMs: number, peer = "n2"): LinkFault {
  return { peer, direction: "to", dropRate: 0, delayMs };
}

const CUT: LinkFault = { ...slow(0), dropRate: 1 };

/** A node's fault injector, and the messages that it has delivered. */
function setUp() {
  const clock = new SimClock();
  const faults = new LinkFaultInjector(clock, systemRandom);
  const passed: string[] = [];
  const send = (name: string, peer = "n2"): void => {
    faults.apply(peer, "to", () => passed.push(name));
  };
  const change = (...rules: LinkFault[]): void => {
    faults.setRules(rules);
    faults.flushDelayed();
  };
  return { clock, faults, passed, send, change };
}

test("LinkFaultInjector: a slow link delays each message and preserves their order", () => {
  const { clock, passed, send, change } = setUp();
  change(slow(50));
  send("a");
  clock.pass(20);
  send("b");
  send("other", "n3");
  clock.pass(29);
  assert.deepEqual(passed, ["other"]);
  clock.pass(2);
  assert.deepEqual(passed, ["other", "a"]);
  clock.pass(20);
  assert.deepEqual(passed, ["other", "a", "b"]);
});

test("LinkFaultInjector: when the rules change, delayed messages are delivered before newer messages", () => {
  const { clock, faults, passed, send, change } = setUp();
  change(slow(50));
  send("a");
  send("b");
  assert.equal(faults.isPassThrough, false);
  faults.setRules([]);
  assert.equal(faults.isPassThrough, false, "something waits");
  send("c");
  faults.flushDelayed();
  assert.deepEqual(passed, ["a", "b", "c"]);
  assert.equal(faults.isPassThrough, true);
  clock.pass(100);
  assert.deepEqual(passed, ["a", "b", "c"]);
});

test("LinkFaultInjector: delayed messages are dropped when their link is cut", () => {
  const { clock, passed, send, change } = setUp();
  change(slow(50), slow(50, "n3"));
  send("lost");
  send("kept", "n3");
  change(CUT, slow(80, "n3"));
  change();
  clock.pass(100);
  assert.deepEqual(passed, ["kept"]);
});

test("LinkFaultInjector: a message sent from a delivery callback queues behind the delayed messages", () => {
  const { clock, faults, passed, send, change } = setUp();
  change(slow(50));
  faults.apply("n2", "to", () => {
    passed.push("a");
    send("c");
  });
  send("b");
  change(slow(10));
  assert.deepEqual(passed, ["a", "b"]);
  clock.pass(11);
  assert.deepEqual(passed, ["a", "b", "c"]);
});

test("LinkFaultInjector: stop discards delayed messages", () => {
  const { clock, faults, passed, send, change } = setUp();
  change(slow(50));
  send("a");
  faults.stop();
  clock.pass(100);
  assert.deepEqual(passed, []);
});
