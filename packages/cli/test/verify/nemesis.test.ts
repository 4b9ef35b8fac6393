import assert from "node:assert/strict";
import { test } from "node:test";

import { QuorateClient } from "@quorate/client/lib";

import { realTimeMs } from "@quorate/testkit/real-time";
import { ClusterMonitor } from "../../src/cluster/observation/cluster-monitor.ts";
import { Availability } from "../../src/verify/availability.ts";
import { Dice } from "../../src/verify/dice.ts";
import type { FaultKind } from "../../src/verify/faults/fault-kind.ts";
import { Nemesis } from "../../src/verify/nemesis.ts";

test("quorate verify: records how long writes took to resume, even if they resume before the fault injection finishes", async (context) => {
  const availability = new Availability(realTimeMs());
  const controller = new AbortController();
  const monitor = new ClusterMonitor(
    { endpoints: [], endpointsSource: "a test", cluster: null },
    1,
  );
  const client = new QuorateClient({ endpoints: ["127.0.0.1:1"] });
  context.after(() => Promise.all([monitor.close(), client.close()]));
  /** A fault during whose confirmation a write is already served. The run ends after it. */
  const fault: FaultKind = {
    name: "quick",
    durationRangeMs: { min: 1, max: 1 },
    checkSupported: () => true,
    inject: () => {
      const callMs = realTimeMs();
      availability.acknowledged(callMs, callMs + 5);
      controller.abort();
      return Promise.resolve({ kind: "happened", shape: "any", nodes: [], text: "", proof: "" });
    },
    heal: () => Promise.resolve(),
  };
  const nemesis = new Nemesis({
    kinds: [fault],
    target: { nodes: [], cluster: null, allowsNetworkFaults: false, monitor, client },
    random: new Dice("1"),
    availability,
    onRecord: () => undefined,
  });
  await nemesis.run(10_000, controller.signal);
  const [record] = nemesis.records;
  assert.ok(
    record !== undefined &&
      record.writesResumedAfterMs !== null &&
      record.writesResumedAfterMs >= 5,
  );
});
