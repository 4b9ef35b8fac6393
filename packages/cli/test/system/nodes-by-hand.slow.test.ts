import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually, GENEROUS_MS } from "@quorate/testkit/eventually";
import { freePorts } from "@quorate/testkit/free-ports";
import { QUORATED } from "@quorate/testkit/quorated";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { blocksOf } from "./manual.ts";
import { HAS_TMUX, Tmux } from "./tmux.ts";

const skip = HAS_TMUX ? false : "tmux is not installed: no terminal to log to";

/** The terminal that announces the highest term, once that is above `afterTerm`. */
function leaderAmong(terminals: readonly Tmux[], afterTerm: number) {
  const latest = () =>
    terminals
      .map((terminal) => ({
        terminal,
        term: Number(/.*info +leads term (\d+)/su.exec(terminal.text())?.[1]),
      }))
      .filter(({ term }) => term > afterTerm)
      .sort((one, other) => other.term - one.term)[0] ?? null;
  return eventually(`a leader after term ${afterTerm}`, latest, GENEROUS_MS, 200);
}

test(
  "three nodes started by hand log readable failover messages after kill -9 and Ctrl-Z",
  { skip },
  async (context) => {
    const ports = await freePorts(3);
    const terminals = ports.map(() =>
      Tmux.start(context, ["bash", "--norc"], {
        columns: 200,
        rows: 200,
        environment: { HISTFILE: "" },
      }),
    );
    const script = blocksOf("docs/guides/tour.md#Run nodes by hand", "sh")
      .join("")
      .replaceAll(/:710(\d)/gu, (_, node: string) => `:${ports[Number(node) - 1]}`)
      .replace(".quorate/hand", `'${temporaryFolder(context)}'`)
      .replace("npx quorated", `'${process.execPath}' '${QUORATED}'`);
    for (const [at, terminal] of terminals.entries()) {
      terminal.type(script.replace("NAME=n1", `NAME=n${at + 1}`));
    }
    for (const terminal of terminals) await terminal.shows(/ready pid=[^]*(?:leads|follows)/u);

    const first = await leaderAmong(terminals, 0);
    process.kill(Number(/ready pid=(\d+)/u.exec(first.terminal.text())?.[1]), "SIGKILL");
    await leaderAmong(terminals, first.term);
    first.terminal.type(script.replace("NAME=n1", "").replace(" --bootstrap", ""));
    await first.terminal.shows(/Killed[^]*follows n\d/u);

    const second = await leaderAmong(terminals, first.term);
    second.terminal.press("C-z");
    await leaderAmong(terminals, second.term);
    await second.terminal.shows(/Stopped/u);
    second.terminal.type("fg\n");
    await second.terminal.shows(/Stopped[^]*follows n\d/u);

    for (const terminal of terminals) {
      terminal.press("C-c");
      await terminal.shows(/info +stopped/u);
      assert.doesNotMatch(terminal.text(), /\{"/u);
    }
  },
);
