import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { abandonedAddresses } from "../../src/dash-state/addresses.ts";
import { NO_LOOKUPS } from "../../src/dash/controls/lookups.ts";
import { driven } from "./driven.ts";
import { addressOf, statusOf } from "./synthetic.ts";

function keysOf(names: readonly string[]) {
  const keys = [...new Set(names)]
    .toSorted()
    .map((key) => ({ key, keyBytes: Buffer.from(key), modRevision: 1, version: 1, value: "" }));
  return { ...NO_LOOKUPS, nodeId: "n1", keys };
}

test("dashboard: the selected key stays selected while other keys are added and deleted", async () => {
  const names = fc.subarray("abcdefgh".split(""), { minLength: 1 });
  const property = fc.property(names, names, fc.nat(3), (before, after, moves) => {
    const { dashboard, press, screen } = driven();
    const marked = () => /▸ (\w) /u.exec(screen())?.[1] ?? assert.fail();
    press("5");
    dashboard.setLookups(keysOf(before));
    press(...Array<string>(moves).fill("down"));
    const key = marked();
    dashboard.setLookups(keysOf([...after, key]));
    assert.equal(marked(), key);
    press("enter");
    assert.ok(screen().includes(`History of ${key}`));
    press("escape");
    dashboard.setLookups(keysOf(after));
    assert.equal(marked(), after.find((one) => one >= key) ?? after.at(-1));
  });
  await fc.assert(property, { seed: 64, numRuns: 30 });
});

test("dashboard: a scrolled key history stays at the same revision when new revisions arrive", () => {
  const { dashboard, press, screen } = driven();
  press("5");
  dashboard.setLookups(keysOf(["a"]));
  const key = press("enter").ui.selectedKey ?? assert.fail();
  const list = (...revisions: number[]): void => {
    const changes = revisions.map(
      (revision) => ({ revision, time: null, user: null, type: "put", value: "" }) as const,
    );
    dashboard.setLookups({ ...keysOf([]), history: { key, changes, compactRevision: 0 } });
  };
  list(30, 20, 10);
  press("down");
  list(50, 40, 30, 20, 10);
  assert.match(screen(), /REVISION.*\n│ +20 /u);
});

test("dashboard: the selection stays on its node when a new node is inserted above", () => {
  const { cluster, press } = driven();
  cluster.input({ kind: "watch", address: addressOf("n0"), nodeId: "n0" });
  const ids = ["n0", ...cluster.ids];
  cluster.report(ids, { members: statusOf("n0", ids).members });
  assert.deepEqual([press().view.rows[0]?.id, press().selected?.id], ["n0", "n1"]);
});

test("dashboard: when a node is removed, the node's address, selection and pending prompt are discarded", () => {
  const { cluster, press } = driven();
  const rest = cluster.ids.slice(1);
  assert.equal(press("enter", "d").ui.mode, "confirm");
  cluster.refuse("n1");
  assert.deepEqual(abandonedAddresses(cluster.state, []), []);
  cluster.report(rest, { members: statusOf("n2", rest).members, lastLogIndex: 1050 });
  const { selectedId, page, confirmation } = press().ui;
  assert.deepEqual([selectedId, page, confirmation], ["n2", "nodes", null]);
  assert.deepEqual(abandonedAddresses(cluster.state, []), [addressOf("n1")]);
  assert.deepEqual(abandonedAddresses(cluster.state, [addressOf("n1")]), []);
});

test("dashboard: re-creating the cluster clears the selected key, the timeline bookmark and any open prompt", () => {
  const { cluster, dashboard, press } = driven();
  press("m", "5");
  dashboard.setLookups(keysOf(["a"]));
  press("enter", "d");
  for (const id of cluster.ids) cluster.refuse(id);
  cluster.report(cluster.ids, { incarnation: "new", bootId: "new" });
  const { ui, lookups } = press();
  assert.deepEqual(
    [ui.page, ui.selectedKey, ui.markedMoment, ui.confirmation, lookups.keys],
    ["keys", null, null, null, null],
  );
});
