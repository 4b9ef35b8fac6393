import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { programsOf, REPOSITORY, runApplication, runFile } from "./application.ts";

const EXAMPLES = join(REPOSITORY, "docs/examples");

const PRINTED: Readonly<Record<string, string>> = {
  "configuration.ts": `config/limits is {"requests":100}
config/limits becomes {"requests":500}
config/mode becomes "fast"
`,
  "counter.ts": `the count is 1
the count is 2
the count is 3
`,
  "discovery.ts": `found: 10.0.0.1:8080, 10.0.0.2:8080
delete: services/web/1
`,
  "fencing.ts": `written: by the worker, as it takes the lock
the next token is larger: true
written: by the next holder
refused: by the worker, after it was frozen
`,
  "job-queue.ts": `jobs taken: dry, fold, wash
workers without one: 1
asking again gives the same jobs: true
`,
};

// Rules: S30
for (const file of readdirSync(EXAMPLES).filter((name) => name.endsWith(".ts"))) {
  test(`docs/examples/${file}: runs as it stands, on a cluster in its own process`, async () => {
    assert.deepEqual(await runFile(join(EXAMPLES, file)), [0, "", PRINTED[file]]);
  });
}

test("an example also runs when it is piped to node --input-type", () => {
  const input = readFileSync(join(EXAMPLES, "configuration.ts"));
  const options = { input, cwd: REPOSITORY, timeout: 60_000 };
  const printed = execFileSync(process.execPath, ["--input-type=module-typescript"], options);
  assert.equal(printed.toString(), PRINTED["configuration.ts"]);
});

test("docs/embedding.md: a cluster for a test answers, and leaves nothing that keeps a process alive", async (context) => {
  const [source = ""] = programsOf("docs/embedding.md");
  const asked = `${source}\nconsole.log((await cluster.client.get("greeting")).found.text());`;
  assert.deepEqual(await runApplication(context, asked, 0), [0, "", "hello\n"]);
});
