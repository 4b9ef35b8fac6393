import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { copyFileSync, globSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";

import { packageFolder, runApplication, runFile } from "./application.ts";
import { LocalQuorate } from "./local-quorate.ts";
import { PAGES, programsOf, REPOSITORY } from "./manual.ts";

const EXAMPLES = join(REPOSITORY, "docs/examples");

const PRINTED: Readonly<Record<string, string>> = {
  "configuration.ts": `config/limits is {"requests":100}
config/limits becomes {"requests":500}
config/mode becomes "fast"
`,
  "discovery.ts": `found: 10.0.0.1:8080, 10.0.0.2:8080
found: 10.0.0.2:8080
`,
  "failover.ts": "invoices: 1, 2\n",
  "fencing.ts": `written: by the worker, as it takes the lock
the next token is larger: true
written: by the next holder
refused: by the worker, after it was frozen
`,
  "job-queue.ts": "sent: dry in attempt 2, fold in attempt 1, wash in attempt 1\n",
};

/** What a second run prints, where the first one's state shows. */
const PRINTED_AGAIN: Readonly<Record<string, string>> = {
  ...PRINTED,
  "configuration.ts": `config/limits is {"requests":100}
config/mode is "fast"
config/limits becomes {"requests":500}
config/mode becomes "fast"
`,
  "failover.ts": "invoices: 3, 4\n",
};

/** Hands every caller the cluster that the first one started, which outlives their `await using`. */
const KEPT_CLUSTER = `import { startCluster as start } from "quorate/node";
export let cluster;
export async function startCluster(options) {
  cluster ??= await start(options);
  return { ...cluster, async [Symbol.asyncDispose]() {} };
}`;

const TWO_RUNS = `import { cluster } from "./kept-cluster.mjs";
await import("./example.mts?first");
await import("./example.mts?second");
await cluster.stop();`;

function runTwiceOnOneCluster(context: TestContext, source: string): ReturnType<typeof runFile> {
  const folder = packageFolder(context);
  const example = source.replace(
    /(?<=\{ startCluster \} from )"quorate\/node"/u,
    '"./kept-cluster.mjs"',
  );
  writeFileSync(join(folder, "example.mts"), example);
  writeFileSync(join(folder, "kept-cluster.mjs"), KEPT_CLUSTER);
  writeFileSync(join(folder, "two-runs.mjs"), TWO_RUNS);
  copyFileSync(join(EXAMPLES, "jobs.ts"), join(folder, "jobs.ts"));
  return runFile(join(folder, "two-runs.mjs"));
}

/** Five are state machines, which state-machine-examples.test.ts and job-queue.ts run. */
const isProgram = (name: string): boolean =>
  name.endsWith(".ts") &&
  !["ledger.ts", "ledger-migration.ts", "seats.ts", "deadlines.ts", "jobs.ts"].includes(name);

// Rules: S30
for (const file of readdirSync(EXAMPLES).filter(isProgram)) {
  test(`docs/examples/${file}: runs unmodified and prints the expected output`, async () => {
    assert.deepEqual(await runFile(join(EXAMPLES, file)), [0, "", PRINTED[file]]);
  });

  test(`docs/examples/${file}: runs twice in a row on one cluster`, async (context) => {
    const ended = await runTwiceOnOneCluster(context, readFileSync(join(EXAMPLES, file), "utf8"));
    assert.deepEqual(ended, [0, "", `${PRINTED[file]}${PRINTED_AGAIN[file]}`]);
  });
}

test("docs/examples/job-queue.ts: retries a call that rejects with something other than an Error", async (context) => {
  const source = readFileSync(join(EXAMPLES, "job-queue.ts"), "utf8");
  const changed = source.replace('new Error("503")', "{ status: 503 }");
  assert.notEqual(changed, source);
  const folder = packageFolder(context);
  writeFileSync(join(folder, "example.mts"), changed);
  copyFileSync(join(EXAMPLES, "jobs.ts"), join(folder, "jobs.ts"));
  assert.deepEqual(await runFile(join(folder, "example.mts")), [0, "", PRINTED["job-queue.ts"]]);
});

test("an example also runs when it is piped to node --input-type", () => {
  const input = readFileSync(join(EXAMPLES, "configuration.ts"));
  const options = { input, cwd: REPOSITORY, timeout: 60_000 };
  const printed = execFileSync(process.execPath, ["--input-type=module-typescript"], options);
  assert.equal(printed.toString(), PRINTED["configuration.ts"]);
});

test("docs/guides/embedding.md: three embedded nodes start, stop and restart with their data", async (context) => {
  const quorate = await LocalQuorate.prepare(context, 3);
  const { basePort, stateHome } = quorate;
  const key = join(stateHome, "cluster.key");
  await quorate.succeed("key", "create", key, "--cluster-id", "quorate");
  const [source = "", ...others] = programsOf("docs/guides/embedding.md");
  assert.deepEqual(others, [], "a new example needs a test");
  const members = ["a", "b", "c"].map((id) =>
    source
      .replace(/^import .*$/mu, "")
      .replace('id: "a"', `id: "${id}"`)
      .replace("/etc/service/cluster.key", key)
      .replace("/var/lib/service/quorate", join(stateHome, id)),
  );
  const program = `import { QuorateClient } from "quorate/client";
    ${/^import .*$/mu.exec(source)?.[0]}
    await Promise.all([${members.map((member) => `(async () => {${member}})()`).join(", ")}]);
    const client = new QuorateClient({ endpoints: ["10.0.0.1:7001"], credentials: "${key}", timeoutMs: 50_000 });
    console.log((await client.put("runs", "")).revision);
    await client.close();
    process.kill(process.pid, "SIGTERM");`;
  const firstStart = `process.argv.push("bootstrap");\n${program}`;
  assert.deepEqual(await runApplication(context, firstStart, basePort), [0, "", "1\n"]);
  assert.deepEqual(await runApplication(context, program, basePort), [0, "", "2\n"]);
});

test("docs/guides/installing.md: the example import resolves to the client library", async (context) => {
  const source = `${programsOf("docs/guides/installing.md").join("")}console.log(QuorateClient.name !== "");`;
  assert.deepEqual(await runApplication(context, source, 0), [0, "", "true\n"]);
});

test("docs/guides/users.md: the example program adds a user with a role", async (context) => {
  const quorate = await LocalQuorate.prepare(context, 1);
  await quorate.up("-n", "1", "--secure");
  const [key = ""] = globSync(join(quorate.stateHome, "quorate/*/cluster.key"));
  const source = programsOf("docs/guides/users.md").join("").replace("cluster.key", key);
  assert.deepEqual(await runApplication(context, source, quorate.basePort), [0, "", ""]);
  assert.match(await quorate.succeed("user", "get", "billing"), /begin with "billing\/"/u);
});

test("every manual page with example programs is covered by a test", () => {
  assert.deepEqual(PAGES.filter((page) => programsOf(page).length > 0).toSorted(), [
    "README.md",
    "docs/guides/embedding.md",
    "docs/guides/installing.md",
    "docs/guides/recipes.md",
    "docs/guides/state-machine.md",
    "docs/guides/testing.md",
    "docs/guides/users.md",
    "docs/reference/client.md",
  ]);
});
