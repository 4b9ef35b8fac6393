import assert from "node:assert/strict";
import { test } from "node:test";
import { configurationOf } from "@quorate/wire";
import { MachineActivity } from "../../src/handlers/parent/machine-activity.ts";
import { ApplicationError } from "../../src/kv/application/application-error.ts";
import { OverwhelmedFollowerExit } from "../../src/service/state-machine/overwhelmed-follower-exit.ts";
import { viewOf } from "../model/checkers/view-of.ts";
import { SimClock } from "../server/sim-clock.ts";
import { testNode } from "../server/test-node.ts";

type State = "ok" | "failing" | "down" | "full" | "cutOff";

/** Whether the overwhelmed follower n1 exits beside these voters, of which `lead` leads. */
function exits(others: Record<string, State>, isVoter = true): boolean {
  const clock = new SimClock();
  const voters = [...Object.keys(others), ...(isVoter ? ["n1"] : [])];
  const view = viewOf({ role: "follower", configuration: configurationOf({ voters }) });
  const node = testNode({ clock, view: () => view });
  const own = node.status();
  const activity = new MachineActivity();
  activity.noteAttempt("merge", "gone");
  node.forwarder.forward = (nodeId, _request, _context, done) => {
    const state = others[nodeId];
    if (state === "down") return;
    const status: typeof own = {
      ...own,
      nodeId,
      role: nodeId === "lead" ? "leader" : "follower",
      leaderId: state === "cutOff" ? null : "lead",
      storageState: state === "full" ? "full" : "ok",
      ...(state === "failing" ? { stateMachineActivity: activity.report(0, {}) } : {}),
    };
    done({ type: "StatusReply", requestId: 0, status });
  };
  new OverwhelmedFollowerExit(node, activity, () => true).check();
  try {
    clock.pass(5000);
    return false;
  } catch (error) {
    assert.ok(error instanceof ApplicationError);
    return true;
  }
}

test("OverwhelmedFollowerExit: a follower exits only if a majority works without it", () => {
  assert.equal(exits({ lead: "ok", n2: "ok" }), true);
  assert.equal(exits({ lead: "ok" }), false);
  assert.equal(exits({ lead: "ok" }, false), true);
  for (const n2 of ["down", "full", "cutOff"] as const) {
    assert.equal(exits({ lead: "ok", n2 }), false, n2);
  }
});

test("OverwhelmedFollowerExit: of two failing followers only the first exits, and none under a failing leader", () => {
  assert.equal(exits({ lead: "ok", n2: "failing" }), true);
  assert.equal(exits({ lead: "ok", n0: "failing" }), false);
  assert.equal(exits({ lead: "failing", n2: "ok" }), false);
});
