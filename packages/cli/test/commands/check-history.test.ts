import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";

import { textOfBytes } from "@quorate/wire/text";

import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { runIsolated, type Ended } from "../system/run-here.ts";

/** Checks standard input or a file. */
function checkHistory(context: TestContext, args: readonly string[], input = ""): Promise<Ended> {
  return runIsolated(context, ["check-history", ...args], {}, input);
}

function line(
  client: string,
  times: readonly [number, number],
  op: object,
  result: object,
): string {
  const [call, end] = times;
  return `${JSON.stringify({ client, call, return: end, op, outcome: "ok", result })}\n`;
}

const PUT = line("c1", [0, 5], { kind: "put", key: "k", value: "1" }, {});
const GOOD = PUT + line("c2", [6, 9], { kind: "get", key: "k" }, { value: "1" });
const STALE = PUT + line("c2", [6, 9], { kind: "get", key: "k" }, { value: null });

test("check-history: exits 0 for a linearizable history from a file or standard input", async (context) => {
  const path = join(temporaryFolder(context), "run.ndjson");
  writeFileSync(path, `{"history":1,"note":"a test"}\n${GOOD}`);
  for (const ended of [
    await checkHistory(context, [path]),
    await checkHistory(context, ["-"], GOOD),
  ]) {
    assert.deepEqual([ended.code, ended.stderr], [0, ""]);
    assert.match(ended.stdout, /^linearizable: 2 operations on 1 key \(2 completed\)/u);
  }
});

test("check-history: exits 8 for a violation and shows the operations", async (context) => {
  const { code, stdout } = await checkHistory(context, ["-"], STALE);
  assert.equal(code, 8);
  assert.match(stdout, /^not linearizable: key k/u);
  assert.match(stdout, /put k = 1 → ok .*├/u);
  assert.match(stdout, /✗ .*get k → nothing .*├/u);
});

test("check-history: -o json reports a violation with the operations as they were recorded", async (context) => {
  const { code, stdout } = await checkHistory(context, ["-", "-o", "json"], STALE);
  const document = JSON.parse(stdout) as Record<string, unknown>;
  assert.equal(code, 8);
  assert.deepEqual(
    [document["kind"], document["verdict"], document["problem"], document["keys"]],
    ["HistoryVerdict", "violation", "notLinearizable", ["k"]],
  );
  const lines = STALE.trim().split("\n");
  assert.deepEqual(
    document["window"],
    lines.map((text) => JSON.parse(text) as unknown),
  );
});

test("check-history: exits 1 if the history is inconclusive", async (context) => {
  const op = { kind: "put", key: "k", value: "1" };
  const unknown = `${JSON.stringify({ client: "c1", call: 0, op, outcome: "info" })}\n`;
  const { code, stdout } = await checkHistory(context, ["-"], unknown);
  assert.equal(code, 1);
  assert.match(stdout, /^void: /u);
});

test("check-history: --ignore-positions checks the results and ignores wrong log positions", async (context) => {
  const positioned = GOOD.trim().split("\n");
  const lying = positioned.map((text, at) => `${text.slice(0, -1)},"index":${9 - at}}`).join("\n");
  assert.equal((await checkHistory(context, ["-"], lying)).code, 8);
  assert.equal((await checkHistory(context, ["-", "--ignore-positions"], lying)).code, 0);
});

test("check-history: exits 1 for an invalid line and reports the line number", async (context) => {
  const { code, stderr } = await checkHistory(context, ["-"], `${GOOD}{"client":3}\n`);
  assert.equal(code, 1);
  assert.match(stderr, /stdin is not a valid history/u);
  assert.match(stderr, /line 3: client: must be a string/u);
});

test("check-history: exits 3 if the file does not exist", async (context) => {
  const { code, stderr } = await checkHistory(context, ["/nonexistent/run.ndjson"]);
  assert.equal(code, 3);
  assert.match(stderr, /there is no file/u);
});

test("check-history: accepts files with a BOM, CRLF or UTF-16, and rejects Latin-1", async (context) => {
  const path = join(temporaryFolder(context), "run.ndjson");
  const key = "k\u2028\u0085ü";
  const history = GOOD.replaceAll('"k"', JSON.stringify(key));
  for (const content of [
    `\ufeff${history.replaceAll("\n", "\r\n")}`,
    Buffer.from(`\ufeff${history}`, "utf16le"),
    `\n${history}\n\n`,
  ]) {
    writeFileSync(path, content);
    const { code, stdout, stderr } = await checkHistory(context, [path]);
    assert.deepEqual([code, stderr], [0, ""]);
    assert.match(stdout, /^linearizable: 2 operations on 1 key/u);
  }
  writeFileSync(path, history, "latin1");
  const { code, stderr } = await checkHistory(context, [path]);
  assert.equal(code, 1);
  assert.match(stderr, /line 1 is not UTF-8 text/u);
});

test("check-history: control characters in client names and keys do not reach the terminal", async (context) => {
  const wild = STALE.replaceAll('"c2"', '"c\\u001b[2J"').replaceAll('"k"', '"k\\u009b"');
  const { code, stdout } = await checkHistory(context, ["-"], wild);
  assert.equal(code, 8);
  assert.doesNotMatch(stdout, /[^\n\P{Cc}]/u);
});

test("check-history: opens a file whose name is not valid UTF-8", async (context) => {
  const folder = temporaryFolder(context);
  const name = Buffer.from([...Buffer.from(`${folder}/`), 0xfc]);
  writeFileSync(name, GOOD);
  const { code, stdout } = await checkHistory(context, [textOfBytes(name)]);
  assert.equal(code, 0);
  assert.match(stdout, /^linearizable/u);
  assert.equal((await checkHistory(context, [`${folder}/\udcfd`])).code, 3);
});
