import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  effectOfLosing,
  whyFaultDisabled,
  parseAssignment,
  planFault,
} from "../../src/dash/controls/actions.ts";
import { bindingOf, KEYMAP, type Mode } from "../../src/dash/controls/keymap.ts";
import { helpLines } from "../../src/dash/screens/help.ts";
import { createPaint } from "../../src/dash/text/paint.ts";
import { SyntheticCluster } from "./synthetic.ts";

const UNRESTRICTED = { readOnly: false, hasLocalActions: true, isFrozen: false };

function viewOf(ids: readonly string[], stopped: readonly string[] = []) {
  const cluster = SyntheticCluster.healthy(ids);
  for (const id of stopped) {
    cluster.refuse(id);
  }
  const nodes = ids.map((id) => {
    const isStopped = stopped.includes(id);
    const state = isStopped ? ("stopped" as const) : ("running" as const);
    return { id, address: `127.0.0.1:700${id.slice(1)}`, state, pid: isStopped ? null : 1 };
  });
  cluster.input({ kind: "local", nodes });
  return cluster.view();
}

describe("keymap", () => {
  it("no keyboard key is bound twice in the same dashboard mode", () => {
    for (const bindings of Object.values(KEYMAP)) {
      const keys = bindings.flatMap((binding) => binding.keys);
      assert.equal(new Set(keys).size, keys.length);
    }
  });

  it("Ctrl-C quits or cancels in every dashboard mode", () => {
    for (const mode of Object.keys(KEYMAP) as Mode[]) {
      assert.ok(["quit", "cancel"].includes(bindingOf(mode, "ctrl+c")?.action ?? ""), mode);
    }
  });

  it("the help page explains every key binding of the overview", () => {
    const text = helpLines({ columns: 100, rows: 60 }, createPaint("none")).join("\n");
    for (const { help } of KEYMAP.browse) {
      assert.ok(text.includes(help), help);
    }
  });

  it("only the y key accepts a confirmation prompt", () => {
    const yes = KEYMAP.confirm.filter(({ action }) => action === "confirm");
    assert.deepEqual(
      yes.flatMap(({ keys }) => keys),
      ["y"],
    );
  });
});

describe("dashboard actions triggered by key presses", () => {
  it("dashboard: before taking a node down, shows how many more failures the cluster could survive", () => {
    const effects = (ids: readonly string[], stopped: readonly string[]) => {
      const view = viewOf(ids, stopped);
      const row = view.rows[0];
      assert.ok(row !== undefined);
      return effectOfLosing(row, view);
    };
    const five = ["n1", "n2", "n3", "n4", "n5"];
    assert.equal(effects(five, []), "leaves 4/5 up: 1 more loss is safe");
    assert.equal(effects(five, ["n5"]), "leaves 3/5 up: tolerates no failure");
    assert.equal(effects(five, ["n5", "n4"]), "leaves 2/5 up: no quorum, writes stop");
    assert.equal(effects(five, ["n1"]), "leaves 4/5 up: 1 more loss is safe");
  });

  it("the dashboard starts a stopped node at once, but asks before restarting a running node", () => {
    const view = viewOf(["n1", "n2", "n3"], ["n3"]);
    const plan = (at: number) =>
      planFault("startOrRestart", view.rows[at] ?? null, view, UNRESTRICTED);
    assert.deepEqual(plan(2), { kind: "run", task: { kind: "start", nodeId: "n3" } });
    assert.equal(plan(0).kind, "ask");
  });

  it("dashboard: a kill is refused with a reason when the node is stopped or remote, or when the dashboard is frozen or read-only", () => {
    const view = viewOf(["n1", "n2", "n3"], ["n3"]);
    const [running = null, , stopped = null] = view.rows;
    const why = (changes: Partial<typeof UNRESTRICTED>) =>
      whyFaultDisabled("kill", running, { ...UNRESTRICTED, ...changes });
    assert.equal(whyFaultDisabled("kill", stopped, UNRESTRICTED), "n3 is not running; r starts it");
    assert.equal(whyFaultDisabled("killLeader", null, UNRESTRICTED), "there is no leader");
    assert.match(why({ readOnly: true }) ?? "", /read-only/u);
    assert.match(why({ isFrozen: true }) ?? "", /frozen/u);
    assert.match(why({ hasLocalActions: false }) ?? "", /not started on this machine/u);
    assert.equal(why({}), null);
  });

  it("parseAssignment splits key and value at the first =", () => {
    assert.deepEqual(parseAssignment("a=b=c"), { key: "a", value: "b=c" });
    assert.deepEqual(parseAssignment(" a = b"), { key: "a", value: " b" });
    assert.deepEqual(parseAssignment("a="), { key: "a", value: "" });
    assert.equal(parseAssignment("=b"), null);
    assert.equal(parseAssignment("ab"), null);
  });
});
