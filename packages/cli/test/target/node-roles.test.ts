import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { resolveMembers } from "../../src/target/observed-cluster.ts";
import { lastRoles } from "../../src/local-cluster/folders/last-role.ts";
import { SyntheticCluster } from "../dash/synthetic.ts";

test("CLI node arguments: 'leader' resolves to the current leader, and 'follower' to a follower that is not already selected", () => {
  const cluster = SyntheticCluster.healthy(["n1", "n2", "n3"]);
  const resolve = (...names: string[]): string => {
    const { report } = cluster.state;
    return resolveMembers(names, { report, nodes: report.nodes }).join();
  };
  assert.equal(resolve("leader", "follower", "follower"), "n2,n1,n3");
  assert.equal(resolve("follower", "n1"), "n3,n1");
  assert.equal(resolve("random", "n1", "leader"), "n3,n1,n2");
  assert.throws(() => resolve("n1", "n3", "follower"), /no eligible node is currently a follower/u);
  assert.throws(() => resolve("n9"), /there is no node "n9"/u);
  cluster.refuse("n2");
  assert.throws(() => resolve("leader"), /no eligible node is currently a leader/u);
});

test("a member with a generated ID suffix can be selected by its name alone, unless that name is ambiguous", () => {
  const cluster = SyntheticCluster.healthy(["n1", "n2", "n3"]);
  const resolve = (name: string, ...ids: string[]): string => {
    const nodes = ids.map((id) => ({ id, address: "" }));
    return resolveMembers([name], { report: cluster.state.report, nodes }).join();
  };
  assert.equal(resolve("n3", "n1", "n3.4fa21c"), "n3.4fa21c");
  assert.equal(resolve("n3", "n3.4fa21c", "n3"), "n3");
  assert.throws(() => resolve("n3", "n3.4fa21c", "n3.0b77e1"), /names several members/u);
  assert.throws(() => resolve("n3", "n3.old"), /there is no node "n3"/u);
});

test("the CLI reads a stopped node's last role from its log file", (context) => {
  const folder = temporaryFolder(context);
  const won = { event: "electionWon", term: 2 };
  const handover = [
    { event: "stopping", term: 5, role: "leader" },
    { event: "steppedDown", term: 6 },
  ];
  const logs = {
    killed: [won],
    stopped: [won, ...handover],
    restarted: [won, ...handover, { event: "started", term: 1 }],
    unknown: [null, "a stack trace"],
  };
  const nodes = Object.entries(logs).map(([id, lines]) => {
    const logPath = join(folder, id);
    writeFileSync(logPath, lines.map((line) => `${JSON.stringify(line)}\n`).join(""));
    return { id, logPath };
  });
  assert.deepEqual(
    [...lastRoles(nodes)],
    [
      ["stopped", "leader"],
      ["killed", "leader"],
      ["restarted", "follower"],
    ],
  );
});
