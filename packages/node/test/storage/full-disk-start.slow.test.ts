import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";

import { QUORATED } from "@quorate/testkit/quorated";
import { smallDisk, useUpInodes } from "./small-disk.ts";

test("quorated: the daemon exits with code 75 if the disk is full at startup, so that systemd restarts it", (t) => {
  const disk = smallDisk(t);
  if (disk === null) return;
  useUpInodes(disk.ballast);
  const daemon = [QUORATED, "--auto-join", "--cluster-id=c"];
  // The node fails before it listens.
  const node = ["--name=n1", "--initial-cluster=n1=127.0.0.1:1", `--data-dir=${disk.directory}2`];
  for (const more of [[], [`--log-file=${disk.directory}.log`]]) {
    const { status, stderr } = spawnSync(process.execPath, [...daemon, ...node, ...more], {
      encoding: "utf8",
      env: {},
    });
    assert.equal(status, 75, stderr);
    assert.match(stderr, /ENOSPC/u);
  }
});
