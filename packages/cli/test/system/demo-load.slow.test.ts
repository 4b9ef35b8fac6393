import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { until } from "@quorate/testkit/eventually";
import { connect } from "../../src/connection/connect.ts";
import { LocalQuorate, PROGRAM } from "./local-quorate.ts";
import { HAS_TMUX, Tmux } from "./tmux.ts";

const skip = HAS_TMUX ? false : "tmux is not installed: no terminal to draw on";

test(
  "dashboard: the demo workload keeps writing through a failover, and deletes its keys when stopped",
  { skip },
  async (context) => {
    const quorate = await LocalQuorate.prepare(context);
    await quorate.up();
    await using client = connect({
      endpoints: [0, 1, 2].map((at) => `127.0.0.1:${quorate.basePort + at}`),
    });
    await client.put("quorate-demo-load/01", "mine");
    const stored = () => client.list({ prefix: "" });
    const terminal = Tmux.start(context, [process.execPath, PROGRAM, "dash"], {
      columns: 120,
      rows: 40,
      environment: { XDG_STATE_HOME: quorate.stateHome },
    });
    await terminal.shows(/HEALTHY/u);
    terminal.press("l");
    await terminal.shows(/● demo load/u);
    await until("the first keys", async () => (await stored()).count > 1);
    const picture = join(quorate.stateHome, "now.svg");
    const drawn = quorate.succeed("dash", "--once", "--svg", picture);

    terminal.press("X", "y");
    await terminal.shows(/e replays the election/u);
    await terminal.shows(/crashed; [^]*slowest write .*; none lost or applied twice/u);
    const { revision } = await stored();
    await until(
      "writes through the new leader",
      async () => (await stored()).revision > revision + 17,
    );
    // A write that timed out leaves its key for the next round. More keys would never get fewer.
    await until("exactly 16 keys of the load", async () => (await stored()).count === 17);

    await drawn;
    // The time axis covers only the sampled seconds, of which a busy machine adds a few.
    assert.match(readFileSync(picture, "utf8"), /-(?:6|8|10|12)s/u);
    assert.doesNotMatch(readFileSync(picture, "utf8"), /no requests/u);

    // A frozen leader keeps its connections, so a write is sent to it, and must be sent again.
    await quorate.succeed("start");
    await quorate.succeed("pause", "leader");
    await terminal.shows(/went silent; [^]*slowest write .*, [1-9]\d* retried, .*; none lost/u);
    await quorate.succeed("resume");

    terminal.press("Space", "l");
    await terminal.shows(/FROZEN[^]*demo load stopped/u);
    await until("the keys to be deleted", async () => (await stored()).count === 1);

    terminal.press("Space", "l");
    await until("new keys", async () => (await stored()).count > 1);
    terminal.press("q");
    await terminal.shows(/^exit code 0$/mu);
    assert.equal((await stored()).count, 1);
    assert.equal(await quorate.succeed("get", "quorate-demo-load/01"), "mine\n");
  },
);
