import assert from "node:assert/strict";
import { test } from "node:test";
import type { Hello, NodeId, Origin } from "@quorate/wire";
import { configurationOf } from "@quorate/wire";
import { OriginProposer } from "../../src/membership/origin-proposer.ts";
import { viewOf } from "../model/checkers/view-of.ts";

type Answer = Pick<Hello, "incarnation">;

const CONNECTED: Answer = { incarnation: "data" };
const VOTERS = configurationOf({ voters: ["n1", "n2"], learners: ["n3"] });
const LEADER = viewOf({ role: "leader", configuration: VOTERS });

/** The origins that n1 creates when the other members send these hellos. */
function mintedWith(answers: Readonly<Record<NodeId, Answer>>, view = LEADER): Origin[] {
  const minted: Origin[] = [];
  const keeper = new OriginProposer({
    nodeId: "n1",
    incarnation: "own",
    random: { below: () => 0xab },
    outboundHelloOf: (id) => answers[id] ?? null,
    propose: (origin) => minted.push(origin),
    onOriginKnown: () => undefined,
  });
  keeper.onStep(view, view);
  return minted;
}

// Rules: 38
test("cluster identity: the leader generates the cluster's unique id only once all members are connected", () => {
  assert.deepEqual(mintedWith({}), []);
  assert.deepEqual(mintedWith({ n2: CONNECTED }), []);
  const [origin, ...more] = mintedWith({ n2: CONNECTED, n3: CONNECTED });
  assert.deepEqual(more, []);
  assert.equal(origin?.id, "000000ab".repeat(4));
  assert.deepEqual(
    origin.founders.map(({ id, incarnation }) => `${id} ${incarnation}`),
    ["n1 own", "n2 data", "n3 data"],
  );
});

test("cluster identity: only a leader generates the cluster's unique id, and only if the cluster has none yet", () => {
  const answers = { n2: CONNECTED, n3: CONNECTED };
  assert.deepEqual(mintedWith(answers, { ...LEADER, role: "follower" }), []);
  const configuration = { ...VOTERS, origin: { id: "o", founders: [] } };
  assert.deepEqual(mintedWith(answers, { ...LEADER, configuration }), []);
});
