import { test, type TestContext } from "node:test";

import { LocalQuorate, PROGRAM } from "./local-quorate.ts";
import { HAS_TMUX, Tmux } from "./tmux.ts";

const skip = HAS_TMUX ? false : "tmux is not installed: no terminal to draw on";

function startDash(context: TestContext, quorate: LocalQuorate, ...flags: string[]): Tmux {
  return Tmux.start(context, [process.execPath, PROGRAM, "dash", ...flags], {
    columns: 120,
    rows: 40,
    environment: { XDG_STATE_HOME: quorate.stateHome },
  });
}

/** Writes at the prompt, and finds the value on each page that has to request it. */
async function writeAndFind(terminal: Tmux, value: string): Promise<void> {
  await terminal.shows(/HEALTHY {2}1\/1 up/u);
  terminal.type(`w诗=${value}`);
  for (const [key, pattern] of [
    ["Enter", String.raw`entry +\d+ +put 诗=`],
    ["2", "yes .*put 诗="],
    ["5", "▸ 诗 .*"],
    ["Enter", "History of 诗[^]*put +"],
  ] as const) {
    terminal.press(key);
    await terminal.shows(new RegExp(pattern + value, "u"));
  }
  terminal.press("1");
}

test(
  "dash: reconnects to a recreated cluster, on the same or different ports",
  { skip },
  async (context) => {
    const quorate = await LocalQuorate.prepare(context);
    await quorate.up("--nodes", "1");
    const terminal = startDash(context, quorate);
    await writeAndFind(terminal, "first");
    for (const port of [quorate.basePort, quorate.basePort + 1]) {
      await quorate.succeed("down", "--purge", "--yes");
      await terminal.shows(/UNREACHABLE/u);
      await quorate.succeed("up", "--nodes", "1", "--base-port", String(port));
      await writeAndFind(terminal, `port${port}`);
    }
  },
);

test(
  "dash: keeps working after the only node in --endpoints is removed",
  { skip },
  async (context) => {
    const quorate = await LocalQuorate.prepare(context);
    await quorate.up("--nodes", "1");
    const terminal = startDash(context, quorate, "--endpoints", `127.0.0.1:${quorate.basePort}`);
    await writeAndFind(terminal, "first");
    await quorate.succeed("add-node");
    await terminal.shows(/2\/2 up/u);
    await quorate.succeed("remove-node", "n1");
    await terminal.shows(/▸ n2/u);
    await writeAndFind(terminal, "second");
    terminal.press("H", "y");
    await terminal.shows(/^ · .*(?:heal|fault)/imu);
  },
);
