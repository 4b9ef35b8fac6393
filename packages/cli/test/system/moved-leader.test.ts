import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";

import { eventually } from "@quorate/testkit/eventually";
import { LocalQuorate } from "./local-quorate.ts";
import { ManualShell } from "./manual-shell.ts";

test("status finds a leader that restarted at an address that is not in the endpoints", async (t) => {
  const quorate = await LocalQuorate.prepare(t, 4);
  const shell = new ManualShell(t, quorate);
  const at = (index: number): string => `127.0.0.1:${quorate.basePort + index}`;
  const members = `n1=${at(1)},n2=${at(2)}`;
  const start = (name: string, flags: string) =>
    shell.start(
      `quorated --name ${name} --cluster-id moved --initial-cluster ${members} --data-dir ${join(shell.folder, name)} ${flags}`,
    );
  const target = `--endpoints ${at(1)},${at(2)}`;
  // n2 never times out, so n1 leads.
  start("n2", "--bootstrap --election-timeout-ms 60000");
  const first = start("n1", "--bootstrap");
  assert.equal((await shell.run(`quorate put k v ${target}`)).code, 0);
  await first.stop("SIGKILL");

  start("n1", `--listen ${at(3)} --advertise ${at(3)}`);
  await eventually("status to show the leader", async () => {
    const { stdout } = await shell.run(`quorate status ${target}`);
    return /^n1\b.*\bleader\b/mu.test(stdout) && !stdout.includes("recover") ? true : null;
  });
});

test("move-leader to the node that leads succeeds, and starts no new term", async (t) => {
  const quorate = await LocalQuorate.prepare(t, 1);
  await quorate.up("-n", "1");
  assert.match(await quorate.succeed("move-leader", "n1"), /n1 leads term 1 /u);
  await quorate.fail(1, "move-leader", "n9");
});
