import assert from "node:assert/strict";
import { test } from "node:test";
import { stripVTControlCharacters } from "node:util";
import { LookupClientProvider } from "../../src/dash/controls/lookups.ts";
import { frameLines } from "../../src/dash/screens/frame.ts";
import type { ScreenModel } from "../../src/dash/screens/model.ts";
import { createStreamClient } from "../../src/dash-state/stream.ts";
import { SITUATIONS } from "./situations.ts";
import { eventOf, statusOf } from "./synthetic.ts";

function screenOf(model: ScreenModel): string {
  const lines = frameLines(model, { columns: 200, rows: 60 }, { colours: "256", ascii: false });
  return stripVTControlCharacters(lines.join("\n"));
}

test("dashboard: round-trip times are shown only for the nodes that the current leader reaches", () => {
  const measured = Object.values(SITUATIONS).map((situation) =>
    screenOf(situation().press("4"))
      .match(/n\d(?= .* 0\.4\/0\.4 )/gu)
      ?.join(" "),
  );
  assert.deepEqual(measured, ["n1 n3 n4 n5", undefined, "n3 n5"]);
});

test("dashboard: the summary's commit index does not lag behind the latest commit event", () => {
  const { cluster, press } = SITUATIONS.healthy();
  const details = { firstIndex: 1046, lastIndex: 1047 };
  cluster.events("n2", [eventOf(3, "", { kind: "committed", details })]);
  assert.match(screenOf(press()), /committed up to entry 1047/u);
});

test("dashboard: the node table marks a joining voter, and shows no election timer for a learner", () => {
  const { cluster, press } = SITUATIONS.healthy();
  const members = statusOf("n1", cluster.ids).members.map((member) => ({
    ...member,
    ...(member.id === "n4" ? { incoming: true as const } : {}),
    ...(member.id === "n5" ? { voter: false, role: "learner" as const } : {}),
  }));
  cluster.report(cluster.ids, { members });
  assert.match(screenOf(press()), /n4 .*\+ joining +7 .*\n.*n5 .*◇ learner +7 .*0\.4ms - /u);
});

test("dashboard: keeps one client per node for looking up keys", (t) => {
  const clients = new LookupClientProvider(() => createStreamClient(["127.0.0.1:7001"]));
  t.after(() => clients.close());
  const [n1, n2] = SITUATIONS.partitioned().press().view.rows;
  assert.ok(n1 !== undefined && n2 !== undefined);
  assert.equal(clients.clientFor(n2), clients.clientFor(n2));
  assert.notEqual(clients.clientFor(n2), clients.clientFor(n1));
});
