import assert from "node:assert/strict";
import { test } from "node:test";
import type { StorageState } from "@quorate/wire";
import { UnfitLeaderHandOver } from "../../src/maintenance/unfit-leader-hand-over.ts";
import { SimClock } from "../server/sim-clock.ts";
import { testNode } from "../server/test-node.ts";
import { peerOf, viewOf } from "../model/checkers/view-of.ts";

/** The leader n1 with the voters n2 and n3, and the learner n4. Each transfer fails after `transferMs`. */
function leaderOf(states: Record<string, StorageState>, transferMs = 300) {
  const clock = new SimClock();
  const targets: (string | null)[] = [];
  const peers = ["n2", "n3", "n4"].map((id) => peerOf({ id }));
  let view = viewOf({ role: "leader", peers });
  const transferLeadership = (target: string | null): void => {
    if (view.transferTarget !== null) return;
    targets.push(target);
    view = { ...view, transferTarget: target };
    clock.after(transferMs, () => (view = { ...view, transferTarget: null }));
  };
  const directory = {
    state: () => (states["n1"] === "full" ? ("full" as const) : ("ok" as const)),
  };
  const node = testNode({ clock, directory, view: () => view });
  node.driver.transferLeadership = transferLeadership;
  node.forwarder.forward = (id, _request, _context, done) => {
    const status = { ...node.status(), storageState: states[id] ?? "ok" };
    done({ type: "StatusReply", requestId: 0, status });
  };
  const handOver = new UnfitLeaderHandOver(node);
  handOver.check();
  return { clock, targets, handOver };
}

test("UnfitLeaderHandOver: a leader with a full disk keeps trying to transfer leadership, to each healthy voter in turn", () => {
  const { clock, targets, handOver } = leaderOf({ n1: "full" });
  clock.pass(3500);
  handOver.stop();
  handOver.check();
  clock.pass(60_000);
  assert.deepEqual(targets, ["n2", "n3", "n2"]);
});

test("UnfitLeaderHandOver: the leader tries each voter in turn, even if transfers are slow to fail", () => {
  for (let transferMs = 100; transferMs < 6000; transferMs += 200) {
    const { clock, targets } = leaderOf({ n1: "full" }, transferMs);
    clock.pass(30_000);
    assert.deepEqual(targets.slice(0, 3), ["n2", "n3", "n2"], `${transferMs} ms`);
  }
});

test("UnfitLeaderHandOver: leadership is not transferred while no voter can write to its disk", () => {
  const states: Record<string, StorageState> = { n1: "full", n2: "stalled", n3: "full" };
  const { clock, targets } = leaderOf(states);
  clock.pass(60_500);
  assert.deepEqual(targets, []);
  states["n3"] = "ok";
  clock.pass(2000);
  assert.deepEqual(targets, ["n3"]);
});

test("UnfitLeaderHandOver: a briefly full disk causes no leadership transfer", () => {
  const states: Record<string, StorageState> = { n1: "full" };
  const { clock, targets } = leaderOf(states);
  clock.pass(600);
  states["n1"] = "ok";
  clock.pass(60_000);
  assert.deepEqual(targets, []);
});
