import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { LocalQuorate } from "./local-quorate.ts";
import { ManualShell } from "./manual-shell.ts";

const REGISTER = `let value = new Uint8Array();
export default {
  answersQueries: true,
  apply: (command) => (value = command),
  query(query) {
    if (String(query) !== "value") throw new Error("no such query");
    return value.length === 0 ? null : value;
  },
  save: () => value,
  load: (state) => void (value = state),
};`;

test("quorate query prints the result, with distinct exit codes for no result, a timeout and an error", async (t) => {
  const quorate = await LocalQuorate.prepare(t);
  const shell = new ManualShell(t, quorate);
  writeFileSync(join(shell.folder, "register.mjs"), REGISTER);
  const run = async (command: string, code = 0): Promise<string> => {
    const result = await shell.run(`quorate ${command} --timeout 60s`);
    assert.equal(result.code, code, result.stderr);
    return code === 0 ? result.stdout : result.stderr;
  };
  await run("up --app register.mjs");
  assert.match(await run("query value", 3), /no answer yet/u);
  assert.match(await run("query value --wait 10ms", 8), /no answer within/u);
  assert.match(await run("query other", 1), /no such query/u);
  const [answer] = await Promise.all([run("query value --wait 5m"), run("apply hello")]);
  assert.equal(answer, "hello\n");
});
