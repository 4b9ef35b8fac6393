import assert from "node:assert/strict";
import { test } from "node:test";
import type { NodeStatus } from "@quorate/wire";
import type { Subscription, SubscriptionHandlers } from "@quorate/client/lib";
import { openStreams } from "../../src/dash-state/stream.ts";

test("the dashboard subscribes to a member that is added while the dashboard is open", () => {
  const opened = new Map<string, SubscriptionHandlers>();
  const client: Parameters<typeof openStreams>[0] = {
    endpoints: [],
    status: () => assert.fail("every node is reached directly"),
    subscribe: (address, handlers) => {
      opened.set(address, handlers);
      return { cancel: (): void => undefined } as Subscription;
    },
  };
  const streams = openStreams(client, () => undefined, false);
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
