import assert from "node:assert/strict";
import { test } from "node:test";

import { QuorateClient } from "@quorate/client/lib";
import { until } from "@quorate/testkit/eventually";

import { EmbeddedMembers } from "../../../node/test/embedding/embedded-members.ts";
import { ClusterSubscriber } from "../../src/cluster/observation/cluster-subscriber.ts";

test("through a tunnel, the live view shows no state of the cluster at the advertised address", async (t) => {
  const members = await EmbeddedMembers.prepare(t, 1);
  const tunnel = members.spareAddress;
  const far = await members.start("a", { settings: { listen: tunnel } });
  await until("an origin", () => far.status().origin !== null);
  const near = await members.start("a", {
    dataDirectory: `${members.folder}/near`,
    bootstrap: true,
  });
  await until("an origin", () => near.status().origin !== null);

  await using client = new QuorateClient({ endpoints: [] });
  const origins = new Set<unknown>();
  let isForwarded = false;
  let refusals = 0;
  const subscriber = new ClusterSubscriber({
    client,
    endpoints: [tunnel],
    stateRateMaxHz: 10,
    onUpdate: (_address, update) => {
      if (update.kind !== "state") return;
      origins.add(update.status.origin);
      isForwarded ||= update.via === tunnel;
    },
    onDisconnect: (_address, { message }) => {
      if (message.includes("another cluster")) refusals += 1;
      return 10;
    },
  });
  using _stop = { [Symbol.dispose]: () => subscriber.stop() };
  subscriber.follow(tunnel, null);
  await until("the member's status through the tunnel", () => isForwarded);
  const { origin } = far.status();
  await far.stop();
  await until("two refusals without the tunnel", () => refusals >= 2);
  assert.deepEqual([...origins], [origin]);
});
