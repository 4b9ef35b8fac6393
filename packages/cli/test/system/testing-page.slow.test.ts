import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { packageFolder, runApplication, runFile } from "./application.ts";
import { programsOf, REPOSITORY } from "./manual.ts";

const PAGE = "docs/guides/testing.md";
// The example for Vitest runs in scripts/compatibility.ts.
const [
  cluster = "",
  failover = "",
  cutOff = "",
  lostReply = "",
  seats = "",
  ledger = "",
  _vitest,
  ...others
] = programsOf(PAGE);

test(`${PAGE}: the test cluster serves a read and lets the process exit`, async (t) => {
  assert.deepEqual(others, [], "a new example needs a test");
  const asked = `${cluster}\nconsole.log((await cluster.client.get("greeting")).found.text());`;
  assert.deepEqual(await runApplication(t, asked, 0), [0, "", "hello\n"]);
});

for (const [name, source] of Object.entries({ failover, cutOff, lostReply })) {
  test(`${PAGE}: the test ${name} passes as plain JavaScript`, async (t) => {
    const file = join(packageFolder(t), `${name}.mjs`);
    // Otherwise it would report to the runner of this test, in that runner's binary format.
    writeFileSync(file, `delete process.env.NODE_TEST_CONTEXT;\n${source}`);
    const [code, errors, printed] = await runFile(file);
    assert.deepEqual([code, errors], [0, ""], printed);
    assert.match(printed, /pass 1/u);
  });
}

test(`${PAGE}: the tests of state machines pass, with and without a cluster`, async (t) => {
  for (const source of [seats, ledger]) {
    const program = source.replaceAll(/"(?:\.\/)?(docs\/examples\/\w+\.ts)"/gu, (_, path: string) =>
      JSON.stringify(join(REPOSITORY, path)),
    );
    assert.deepEqual(await runApplication(t, program, 0), [0, "", ""]);
  }
});
