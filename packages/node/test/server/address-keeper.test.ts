import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { MembersChange } from "@quorate/wire";
import { configurationOf } from "@quorate/wire";
import type { RaftView } from "../../src/raft/index.ts";
import { AddressUpdater } from "../../src/membership/address-updater.ts";
import { viewOf } from "../model/checkers/view-of.ts";
import { clientHello } from "./raw-client.ts";
import { SimClock } from "./sim-clock.ts";
import { testNode } from "./test-node.ts";

const MOVE: MembersChange = { kind: "updateAddress", id: "n2", address: "advertised:1" };

function leading(address: string): RaftView {
  const configuration = {
    ...configurationOf({ voters: ["n2"] }),
    addresses: [{ id: "n2", address }],
  };
  return viewOf({ role: "leader", configuration, configurationIndex: 1 });
}

/** A leader whose configuration has n2 at `address`, while n2 advertises another. */
function leaderWith(address: string, answers: (address: string, nowMs: number) => boolean) {
  const state = { view: leading(address), bootId: "first" };
  const proposed: MembersChange[] = [];
  const clock = new SimClock();
  const node = testNode({ clock });
  node.transport.callOf = () =>
    clientHello({ bootId: state.bootId, advertiseAddress: "advertised:1" });
  node.probe.probe = (_id, probed) =>
    Promise.resolve(
      answers(probed, clock.nowMs())
        ? { kind: "answered", hello: clientHello() }
        : { kind: "noAnswer", code: "timeout", reason: "" },
    );
  node.membership.change = ({ change }) => void proposed.push(change);
  const keeper = new AddressUpdater(node);
  const runForAMinute = async (): Promise<void> => {
    for (const endMs = clock.nowMs() + 60_000; clock.nowMs() < endMs; clock.pass(100)) {
      keeper.onStep(state.view, state.view);
      await nextTurn();
    }
  };
  return { keeper, state, proposed, runForAMinute };
}

test("addresses: the leader switches a member to its advertised address only if the configured address stays unreachable", async () => {
  let isForwarded = true;
  const { proposed, runForAMinute } = leaderWith("proxy:1", (address, nowMs) => {
    const isPaused = nowMs > 5000 && nowMs < 30_000;
    return !isPaused && (address !== "proxy:1" || (isForwarded && nowMs > 500));
  });
  await runForAMinute();
  assert.deepEqual(proposed, []);
  isForwarded = false;
  await runForAMinute();
  assert.deepEqual(proposed, [MOVE]);
});

test("addresses: the leader undoes a member's address change only after that member restarts at its old address", async () => {
  const { keeper, state, proposed, runForAMinute } = leaderWith(
    "future:1",
    (address) => address !== "future:1",
  );
  keeper.onStep(leading("advertised:1"), state.view);
  await runForAMinute();
  assert.deepEqual(proposed, []);
  state.bootId = "second";
  await runForAMinute();
  assert.deepEqual(proposed, [MOVE]);
});
