import assert from "node:assert/strict";
import { test } from "node:test";
import { RequestError } from "@quorate/client/lib";
import { ConnectionError } from "@quorate/wire/net";

import {
  connectToNode,
  knowsLeader,
  replaceDirectConnectionErrors,
  findMatchingStatus,
} from "../../src/cluster/observation/balanced-endpoint.ts";
import { reportCluster } from "../../src/cluster/health/cluster-report.ts";
import { observeNode } from "../../src/cluster/observation/node-answer.ts";
import { addressOf, statusOf } from "../dash/synthetic.ts";

const IDS = ["n1", "n2", "n3"];
const address = "balancer:9000";

/** Each request meets the next node or failure. */
function roundRobin(...turns: ("n1" | "n2" | "closed" | "silent" | "refused")[]) {
  let made = 0;
  return {
    status: () => {
      const turn = turns[made++ % turns.length] ?? "refused";
      if (turn === "n1" || turn === "n2") return Promise.resolve(statusOf(turn, IDS));
      const cause = new ConnectionError(turn, address, { message: turn });
      return Promise.reject(
        new RequestError("unreachable", "notApplied", { message: turn, cause }),
      );
    },
  };
}

test("when a load balancer routes a status request to a dead or paused node, the CLI retries a limited number of times", async (t) => {
  t.mock.method(performance, "now", () => 0);
  const found = await findMatchingStatus(
    roundRobin("closed", "silent", "n1"),
    address,
    knowsLeader,
  );
  assert.equal(found.nodeId, "n1");
  await connectToNode(roundRobin("closed", "n1", "silent", "n2"), { id: "n2", address });
  await assert.rejects(
    connectToNode(roundRobin("closed", "n1"), { id: "n2", address }),
    /expected n2 at \S+, but only other nodes replied/u,
  );
  await assert.rejects(findMatchingStatus(roundRobin("closed"), address, knowsLeader));
  await assert.rejects(findMatchingStatus(roundRobin("refused", "n1"), address, knowsLeader));
  await assert.rejects(
    findMatchingStatus(roundRobin("silent", "n1"), address, knowsLeader, () => false),
  );
});

test("when the CLI uses a load balancer, a node that it cannot connect to directly is reported as unreachable, not down", () => {
  const status = statusOf("n2", IDS, {
    faults: [{ peer: "n1", direction: "to", dropRate: 1, delayMs: 0 }],
  });
  const nodes = [
    observeNode({ id: address, address, localProcess: null }, { kind: "answered", status }, null),
    ...["n1", "n3"].map((id) =>
      observeNode({ id, address: addressOf(id), localProcess: null }, { kind: "refused" }, null),
    ),
  ];
  assert.deepEqual(reportCluster(replaceDirectConnectionErrors(nodes)).reasons, [
    "n1 is unreachable: n2 cannot reach it",
    "n3 is unreachable: no reply through n2",
    "Cut links: n2→n1",
  ]);
});
