import { test } from "node:test";
import { LocalQuorate, PROGRAM } from "./local-quorate.ts";
import { HAS_TMUX, Tmux } from "./tmux.ts";

const skip = HAS_TMUX ? false : "tmux is not installed: no terminal to draw on";

/** It takes about a minute, but each of its elections may need several rounds. */
const TOUR_MS = 300_000;

test(
  "the guided tour runs in the dashboard, then lets the user control the tour's cluster",
  { skip, timeout: 2 * TOUR_MS },
  async (context) => {
    const { stateHome } = await LocalQuorate.prepare(context);
    const terminal = Tmux.start(context, [process.execPath, PROGRAM, "tour", "--step"], {
      columns: 80,
      rows: 24,
      environment: { XDG_STATE_HOME: stateHome },
    });
    await terminal.shows(/Tour 1\/6.*★ LEADER.*Enter continues/su, TOUR_MS);
    const skipping = setInterval(() => terminal.press("n"), 200);
    await terminal.shows(/Three things to try/u, TOUR_MS).finally(() => clearInterval(skipping));
    await terminal.shows(/(?:x=2✓[^\n]*x=4✓.*){5}/su);
    terminal.press("w", "y", "=", "5", "Enter");
    await terminal.shows(/(?:y=5✓.*){5}/su);
    terminal.press("o");
    await terminal.shows(/made n1 time out|! [^\n]*leader/u);
    terminal.press("H", "y");
    // Wait for the result, not the progress line: a late result would replace the next message.
    await terminal.shows(/Nothing to heal|Healed/u);
    terminal.press("x", "y");
    await terminal.shows(/4\/5 up.*killed n1/su);
    terminal.press("q");
    await terminal.shows(/The tour's cluster is deleted.*^exit code 0$/msu);
  },
);
