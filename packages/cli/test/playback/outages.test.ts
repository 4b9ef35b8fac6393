import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterState } from "../../src/dash-state/cluster-state.ts";
import type { Episode } from "../../src/playback/episode.ts";
import { Outages } from "../../src/playback/episode-store.ts";

/** n1 hands over to n2 and exits. `traced` are the nodes whose traces the dashboard has. */
function absenceOfN1(traced: string[]) {
  const status = { currentTerm: 1, lastLogIndex: 8, commitIndex: 8 };
  const outages = new Outages();
  const state = {
    report: { nodes: [{ id: "n1", address: "a1", health: "down" }] },
    links: new Map([["a1", { status, lostAtMs: 1020 }]]),
    localNodes: [],
  };
  outages.observeCluster(state as unknown as ClusterState, 1100);
  const step = { message: { from: "n1", to: "n2" }, states: new Map(traced.map((id) => [id, {}])) };
  const episode = { atMs: 1000, wonAtMs: 1010, steps: [step], gaps: [] };
  return outages.withUnavailableNodes(episode as unknown as Episode).unavailableNodes?.get("n1");
}

test("election replay: after a leadership transfer, shows the old leader as down if its trace is missing", () => {
  const down = { condition: "down", term: 1, lastIndex: 8, commitIndex: 8 };
  assert.deepEqual(absenceOfN1(["n2"]), down);
  assert.equal(absenceOfN1(["n1", "n2"]), undefined);
});

test("election replay: a killed leader is drawn as killed, even if it first appeared unreachable", () => {
  const outages = new Outages();
  const note = (health: string, localNodes: object[], nowMs: number): void => {
    const report = { nodes: [{ id: "n1", address: "a1", health }] };
    const links = new Map([["a1", { status: null, lostAtMs: 1000 }]]);
    outages.observeCluster({ report, links, localNodes } as unknown as ClusterState, nowMs);
  };
  note("unreachable", [], 1005);
  note("down", [], 1100);
  note("down", [{ id: "n1", killedAtMs: 1030 }], 1900);
  const episode = {
    atMs: 1002,
    wonAtMs: 1050,
    steps: [{ presumedDeadLeaders: ["n1"], states: new Map() }],
  };
  const missing = [{ nodeId: "n1" }, { nodeId: "n2" }];
  const { unavailableNodes, gaps } = outages.withUnavailableNodes({
    ...episode,
    gaps: missing,
  } as unknown as Episode);
  assert.equal(unavailableNodes?.get("n1")?.condition, "killed");
  assert.deepEqual(gaps, [{ nodeId: "n2" }]);
});
