import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { eventually } from "@quorate/testkit/eventually";
import { LocalQuorate } from "./local-quorate.ts";
import { ManualShell } from "./manual-shell.ts";
import { shellExamplesOf } from "./manual.ts";

const PLAN = /(?<=--apply )[\da-f]{12}/u;

test("docs/guides/recovery.md: the documented commands recover a local cluster, and change nothing when given wrong flags", async (t) => {
  const quorate = await LocalQuorate.prepare(t, 5);
  const shell = new ManualShell(t, quorate);
  const refused = async (code: number, ...flags: string[]): Promise<string> =>
    (await quorate.fail(code, "recover", ...flags)).stderr;
  let plan = "";
  const before: Readonly<Record<string, () => Promise<unknown>>> = {
    "quorate kill n2 n3": async () => {
      assert.match(await refused(1, "--timeout", "500ms"), /a quorum answers/u);
      // The page's survivor has the write, although a majority would do without it.
      await eventually("n1 to have the write", async () => {
        const { members } = await quorate.status();
        return new Set(members.map(({ commitIndex }) => commitIndex)).size === 1 || null;
      });
    },
    "quorate recover --apply 3f9c2a71d04e --lost n2,n3": async () => {
      assert.match(await refused(2, "--lost", "n2,n3"), /need --apply/u);
      assert.match(await refused(1, "--apply", plan, "--lost", "n2"), /they are: n2, n3/u);
      assert.match(await refused(1, "--apply", "0", "--lost", "n2,n3"), /0 is not the plan/u);
      assert.ok(!existsSync(join(quorate.nodeDirectory("n1"), "data", "recovery")));
      const nowhere = ["--save", join(shell.folder, "missing", "copy")];
      assert.match(
        await refused(1, "--apply", plan, "--lost", "n2,n3", ...nowhere),
        /cannot save/u,
      );
      const { stdout } = await quorate.run(["status"]);
      assert.match(stdout, new RegExp(`stopped serving .* --apply ${plan} --lost n2,n3`, "u"));
      assert.doesNotMatch(stdout, /quorate init/u);
      const again = JSON.parse(await quorate.succeed("recover", "-o", "json")) as { plan: string };
      assert.equal(again.plan, plan);
    },
    "quorate remove-node n2": async () => {
      // It stops by itself, either just before or just after the command has seen it listen.
      const { stderr } = await quorate.fail(1, "start", "n2", "--timeout", "60s");
      assert.match(stderr, /from before a restore or recovery[^]*remove-node n2/u);
    },
  };
  const examples = shellExamplesOf("docs/guides/recovery.md");
  assert.ok(Object.keys(before).every((one) => examples.some(({ command }) => command === one)));
  for (const { command } of examples) {
    await before[command]?.();
    const { code, stdout, stderr } = await shell.run(command.replace(PLAN, plan));
    assert.equal(code, 0, `${command}\n${stdout}${stderr}`);
    if (command === "quorate recover") plan = PLAN.exec(stdout)?.[0] ?? "";
    if (command === "quorate get greeting") assert.equal(stdout, "hello\n");
  }
  const repeated = await quorate.succeed("recover", "--apply", plan, "--lost", "n2,n3");
  assert.match(repeated, /already recovered by this plan: members n1, n4, n5; n\d leads\.\n$/u);
  const copy = join(quorate.nodeDirectory("n1"), "data", "recovery", plan, "copy.backup");
  assert.match(await quorate.succeed("snapshot", "status", copy), /intact/u);
  assert.doesNotMatch(await quorate.succeed("down", "--purge", "--yes"), /Kept .*n1/u);
});
