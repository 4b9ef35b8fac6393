import assert from "node:assert/strict";
import { test } from "node:test";

import { LocalQuorate } from "./local-quorate.ts";

/** The arguments of each suggested command, copied up to the end of its line. */
function commandsIn(text: string): string[][] {
  return [...text.matchAll(/npx quorate (?<words>.+)$/gmu)].map((match) =>
    (match.groups?.["words"] ?? "").split(" "),
  );
}

test("suggested commands act on the right cluster when several local clusters exist", async (context) => {
  const quorate = await LocalQuorate.prepare(context, 2);
  await quorate.up("-n", "1");
  const port = ["--base-port", String(quorate.basePort + 1)];
  const next = commandsIn(await quorate.succeed("up", "-n", "1", "--name", "ux", ...port));
  const put = next.find((words) => words.includes("put"));
  assert.ok(put !== undefined);
  await quorate.succeed(...put);
  const [again] = commandsIn(await quorate.succeed("down", "--name", "ux"));
  assert.deepEqual(again, ["--name", "ux", "up"]);
  await quorate.succeed(...(again ?? []));
  assert.equal(await quorate.succeed("--name", "ux", "get", "hello"), "world\n");
  const [undo] = commandsIn(await quorate.succeed("kill", "n1", "--name", "ux"));
  const { stderr } = await quorate.fail(4, "get", "hello", "--name", "ux");
  const [repair] = commandsIn(stderr);
  assert.deepEqual(repair, ["--name", "ux", "start", "n1"]);
  await quorate.succeed(...(undo ?? repair));
  assert.equal(await quorate.succeed("--name", "ux", "get", "hello"), "world\n");
});
