/** Bugs that mislead a reader, or hold up a member or a client, beside a healthy majority. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { RaftDriver } from "@quorate/node/internal/driver/raft-driver";
import { ReadFreshness } from "@quorate/node/internal/driver/read-freshness";
import { SnapshotTransfer } from "@quorate/node/internal/driver/snapshot-transfer";
import { Housekeeper } from "@quorate/node/internal/maintenance/housekeeper";
import type { RaftView } from "@quorate/node/internal/raft/index";
import { Admission } from "@quorate/node/internal/transport/peer-admission";
import type { PlanOverrides } from "@quorate/sim";
import type { SimulationPlan } from "../../src/campaign/simulation-plan.ts";
import { planForSeed, simulate } from "../../src/campaign/simulation.ts";

/** Few clients and a short phase of faults, because runs over streams are slow. */
const SMALL = { nodes: 3, clients: 1, sessions: 0, "safety-ms": 2000 };

/** The message of the first failure, in up to 100 seeds whose plan can expose the bug. */
async function firstMessage(
  overrides: PlanOverrides,
  isOfUse: (plan: SimulationPlan) => boolean,
): Promise<string> {
  for (let seed = 1, tried = 0; tried < 100; seed++) {
    if (!isOfUse(planForSeed(seed, overrides))) continue;
    tried++;
    const { failure } = await simulate(seed, { overrides });
    if (failure !== null) return failure.message;
  }
  return "the bug went unnoticed";
}

test("seeded bug: a stale read that trusts a new leader's commit index is caught (§8)", async (t) => {
  // oxlint-disable-next-line typescript/unbound-method -- called with its object below
  const { onMessage } = ReadFreshness.prototype;
  t.mock.method(
    ReadFreshness.prototype,
    "onMessage",
    function trusting(
      this: ReadFreshness,
      ...[from, message, view, lastApplied]: Parameters<ReadFreshness["onMessage"]>
    ): void {
      // Until its first read succeeds, a node takes term 0 for the confirmed one.
      if (message.term >= view.currentTerm) {
        onMessage.call(
          this,
          from,
          { ...message, term: 0 },
          { ...view, currentTerm: 0 },
          lastApplied,
        );
      }
      onMessage.call(this, from, message, view, lastApplied);
    },
  );
  const message = await firstMessage(
    { fabric: "streams", sizes: SMALL, without: ["memberChurn", "snapshotRot", "changes"] },
    ({ faults }) => faults.has("powerCut") && !faults.has("clockDrift"),
  );
  assert.match(message, /says that its state is at most/u);
});

test("seeded bug: a node that refuses a peer because of an uncommitted configuration is caught", async (t) => {
  // oxlint-disable-next-line typescript/unbound-method -- called with their objects below
  const [{ check }, { view }] = [Admission.prototype, RaftDriver.prototype];
  function asIfCommitted(this: RaftDriver<unknown>): RaftView {
    const real = view.call(this);
    return { ...real, commitIndex: Math.max(real.commitIndex, real.configurationIndex) };
  }
  t.mock.method(
    Admission.prototype,
    "check",
    function sure(this: Admission, ...given: Parameters<Admission["check"]>) {
      const { mock } = t.mock.method(RaftDriver.prototype, "view", asIfCommitted);
      const answer = check.call(this, ...given);
      mock.restore();
      return answer;
    },
  );
  const message = await firstMessage({ fabric: "streams", sizes: SMALL }, ({ faults }) =>
    faults.has("memberChurn"),
  );
  assert.match(message, /did not catch up after its membership change was lost/u);
});

test("seeded bug: a leader that keeps sending a rotten snapshot is caught", async (t) => {
  t.mock.getter(SnapshotTransfer.prototype, "wasRejected", () => false);
  const message = await firstMessage({ fabric: "messages", sizes: SMALL }, ({ faults }) =>
    faults.has("snapshotRot"),
  );
  assert.match(message, /did not catch up after the snapshot of n\d+ had rotted/u);
});

test("seeded bug: a leader that charges a failed transfer to leases is caught", async (t) => {
  // oxlint-disable-next-line typescript/unbound-method -- called with its object below
  const { onStep } = Housekeeper.prototype;
  Housekeeper.prototype.onStep = function heedless(before, after): void {
    onStep.call(this, { ...before, transferTarget: null }, after);
  };
  t.after(() => (Housekeeper.prototype.onStep = onStep));
  const message = await firstMessage({ applications: true, sizes: SMALL }, () => true);
  assert.match(message, /was being renewed, but expired after an outage: failedTransfer/u);
});
