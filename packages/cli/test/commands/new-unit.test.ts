/** The script with which the systemd unit prepares the data directory, run in a temporary folder. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";

import { unitText } from "../../src/deploy/systemd-unit.ts";

const LINK = "ln -s private/quorate quorate";
const OLD = "mkdir -p private/quorate/lost+found";
const STILL_THERE = /^error: the data is still in .* or elsewhere if they are outdated/u;
const NO_DISK = /^error: .* is a link to a missing directory/u;

/** The state of /var/lib, the commands that produce it, and the refusal. */
const CASES: readonly (readonly [string, string, RegExp | null])[] = [
  ["a new host", ":", null],
  ["the data directory symlink of 0.2.0", `${OLD}; touch private/quorate/raft.db; ${LINK}`, null],
  ["the symlink of 0.2.0 whose target was deleted", LINK, null],
  [
    "data that was fully moved from its 0.2.0 location",
    `${OLD}; mkdir quorate; touch quorate/raft.db`,
    null,
  ],
  [
    "data in the 0.2.0 location but no symlink",
    `${OLD}; touch private/quorate/raft.db`,
    STILL_THERE,
  ],
  [
    "moved data whose write-ahead log was left behind",
    `${OLD}; mkdir quorate; touch quorate/raft.db private/quorate/raft.db-wal`,
    STILL_THERE,
  ],
  [
    "data in both the old and the new location",
    `${OLD}; touch private/quorate/raft.db; cp -a private/quorate .`,
    STILL_THERE,
  ],
  ["a symlink to a missing disk", "ln -s disk/data quorate", NO_DISK],
  [
    "a chain of two symlinks to a missing disk",
    `mkdir private; ln -s disk private/quorate; ${LINK}`,
    NO_DISK,
  ],
  ["/var/lib/private on a missing disk", `ln -s disk private; ${LINK}`, NO_DISK],
];

for (const [state, setUp, refusal] of CASES) {
  const title = `the systemd unit ${refusal === null ? "starts" : "refuses to start"} with ${state}`;
  const skip = process.platform === "linux" ? false : "the unit needs Linux's coreutils";
  test(title, { skip }, (t) => {
    const folder = mkdtempSync(join(tmpdir(), "quorate-unit-"));
    t.after(() => rmSync(folder, { recursive: true }));
    const run = (script: string): { status: number | null; stdout: string } =>
      spawnSync("sh", ["-ec", script], { cwd: folder, encoding: "utf8" });
    const [, script = ""] =
      /^ExecStartPre=.*? '(.*?)'$/msu.exec(unitText("quorate", 7081, "")) ?? [];
    assert.equal(run(setUp).status, 0);
    const before = run("find . | sort").stdout;
    const { status, stdout } = run(
      script.replaceAll("$$", "$").replaceAll(/\/var\/lib|\/run\/quorate/gu, "."),
    );
    assert.equal(status, refusal === null ? 0 : 1);
    assert.match(stdout, refusal ?? /^$/u);
    if (refusal === null) assert.equal(run("test -d quorate").status, 0);
    else assert.equal(run("find . | sort").stdout, before);
  });
}
