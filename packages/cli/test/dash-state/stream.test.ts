import assert from "node:assert/strict";
import { test } from "node:test";
import type { NodeStatus } from "@quorate/wire";
import type { Subscription, SubscriptionHandlers } from "@quorate/client/lib";
import { NodeStreams } from "../../src/dash-state/stream.ts";

test("streams: a member that is added while the dashboard is open is watched", () => {
  const opened = new Map<string, SubscriptionHandlers>();
  const streams = new NodeStreams({
    subscribe: (address, handlers) => {
      opened.set(address, handlers);
      return { cancel: (): void => undefined } as Subscription;
    },
    dispatch: () => undefined,
    nowMs: () => 0,
    random: () => 0,
    stateRateMaxHz: 10,
    eventBacklogMax: 0,
  });
  const members = ["n1", "n2"].map((id) => ({
    id,
    address: `${id}:1`,
    voter: true,
    role: "voter" as const,
  }));
  const status: Partial<NodeStatus> = { nodeId: "n1", bootId: "b", members: members.slice(0, 1) };
  streams.follow("n1:1", null);

  opened.get("n1:1")?.onState(status as NodeStatus);
  opened.get("n1:1")?.onDelta?.({ members });

  assert.deepEqual([...opened.keys()], ["n1:1", "n2:1"]);
});
