import assert from "node:assert/strict";
import { test } from "node:test";
import { serialize } from "node:v8";

import { RewindBuffer } from "../../src/dash-state/moments.ts";
import { KEYMAP } from "../../src/dash/controls/keymap.ts";
import { mouseTargets } from "../../src/dash/controls/mouse.ts";
import { afterFailover, busySecond, driven } from "./driven.ts";
import { eventOf } from "./synthetic.ts";

test("dashboard rewind: the user can step back and forward through the cluster's past states", () => {
  const { press, cluster } = afterFailover();
  const leaderAfter = (...keys: string[]) => press(...keys).view.report.leader?.id ?? null;
  assert.deepEqual(
    [leaderAfter("["), leaderAfter("["), leaderAfter("left"), leaderAfter("]", "]")],
    ["n4", null, "n2", "n4"],
  );
  cluster.refuse("n4");
  assert.deepEqual(
    [leaderAfter(), leaderAfter("home", "left"), leaderAfter("L")],
    ["n4", "n2", null],
  );
});

test("dashboard events page: keeps its scroll position as events arrive, and applies filters", () => {
  const { press, cluster, screen, dashboard } = driven();
  cluster.events("n1", [eventOf(1, "first"), eventOf(2, "second")]);
  press("3", "up");
  cluster.events("n4", [eventOf(1, "of before", { wallMs: cluster.atMs - 1000 })], true);
  cluster.events("n3", [eventOf(1, "third")]);
  assert.match(screen(), /2 newer.*\n.*of before +│\n.*first +│\n│ +│/u);
  dashboard.press("/N1 !first\r", {});
  assert.match(screen(), /1 of 4.*\n.*second +│\n│ +│/u);
});

test("dashboard: describes what a command will do, and runs the command only after the user confirms", async () => {
  const { press, commands, screen, dashboard } = driven();
  const steps = [
    [["t"], /make n1 the leader\? its log is up to date/u, "y", "move-leader -- n1"],
    [["d"], /remove n1 permanently\? then 4\/4 up, tolerates 1/u, "y", "member remove -- n1"],
    [["H"], /heal\? clears all/u, "y", "heal"],
    [
      ["P", "down", "right"],
      /\{n1 n3 n4 n5\} elects a new leader/u,
      "enter",
      "partition -- n1,n3,n4,n5 n2",
    ],
  ] as const;
  for (const [keys, effect, yes, command] of steps) {
    press(...keys);
    await dashboard.commandsEnded;
    assert.match(screen(), effect);
    assert.equal(commands.length, 0);
    press(yes);
    await dashboard.commandsEnded;
    assert.equal(commands.pop(), command);
  }
  dashboard.paste("body");
  assert.equal(dashboard.commandsEnded, null);
  press("space");
  for (const { keys } of KEYMAP.browse.filter(({ changesCluster }) => changesCluster)) {
    assert.match(press(...keys).ui.message?.text ?? "", /frozen/u);
    assert.match(driven({ readOnly: true }).press(...keys).ui.message?.text ?? "", /read-only/u);
  }
});

test("dashboard: quorum warnings treat voters with full disks as unavailable", () => {
  const { press, cluster, screen, commands } = driven();
  cluster.report(["n4", "n5"], { storageState: "full" });
  press("d");
  assert.match(screen(), /remove n1 permanently\? then 2\/4 up, no quorum/u);
  press("n", "P", "right");
  assert.match(screen(), /no side has a majority/u);
  cluster.refuse("n3");
  press("escape", "d", "y");
  assert.match(screen(), /a membership change needs a quorum/u);
  assert.deepEqual(commands, []);
});

test("dashboard: mouse clicks select nodes, tabs and key hints, and the wheel scrolls", () => {
  const screen = driven().lines();
  const clickOn = (text: string) => {
    const row = screen.findIndex((line) => line.includes(text));
    return mouseTargets(`\u001B[<0;${(screen[row]?.indexOf(text) ?? 0) + 1};${row + 1}M`, screen);
  };
  assert.deepEqual(["n3   ●", "speed", "heal", "open", "↓ node", "HEALTHY"].flatMap(clickOn), [
    { nodeId: "n3" },
    { key: "4" },
    { key: "H" },
    { key: "enter" },
    { key: "down" },
  ]);
  assert.deepEqual(mouseTargets("\u001B[<64;1;1M\u001B[<0;3;9m\u001B[<65;1;1M", screen), [
    { key: "up" },
    { key: "down" },
  ]);
});

test("dashboard: memory stays bounded under load, and commit events do not evict other events", () => {
  const { cluster, press } = driven();
  const past = new RewindBuffer(50);
  cluster.events("n1", [eventOf(1, "the one that matters")]);
  const sizes = [];
  for (let second = 0; second <= 1100; second += 1) {
    busySecond(cluster, second, 7 + second, 1);
    past.addIfChanged({ atMs: cluster.atMs, cluster: cluster.state });
    if (second > 0 && second % 550 === 0) sizes.push(serialize(past.moments).length);
  }
  assert.ok((sizes[1] ?? Infinity) < 1.02 * (sizes[0] ?? 0), sizes.join());
  assert.equal(press().rewindPosition, "1000/1000");
  assert.equal(cluster.state.feed[0]?.text, "the one that matters");
});
