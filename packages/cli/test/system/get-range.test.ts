import assert from "node:assert/strict";
import { test } from "node:test";

import { QuorateClient } from "@quorate/client/lib";

import { KEYS_PER_PAGE } from "../../src/keys/ordered-range.ts";
import { jsonDocument } from "../../src/output/json.ts";
import { recordFields } from "../../src/keys/record-json.ts";
import { LocalQuorate } from "./local-quorate.ts";

const READS = [
  ["", {}],
  ["--order ascend --limit 501", { limit: 501 }],
  ["--order descend", { order: "descend" }],
  ["--order descend --limit 501", { order: "descend", limit: 501 }],
  ["--order descend --rev 1000", { order: "descend", revision: 1000 }],
  ["--sort-by modify", { order: "ascend", sortBy: "mod" }],
  [
    "--sort-by value --order descend --limit 501 --keys-only",
    { order: "descend", sortBy: "value", limit: 501, keysOnly: true },
  ],
] as const;

test("get: streams a long range, and prints the same results as client.list", async (context) => {
  const quorate = await LocalQuorate.prepare(context, 1);
  await quorate.up("-n", "1");
  await using client = new QuorateClient({
    endpoints: [`127.0.0.1:${quorate.basePort}`],
    timeoutMs: 30_000,
  });
  const run = (line: string): Promise<string> => quorate.succeed(...line.trim().split(/ +/u));
  assert.match(await run("get k --prefix -o json"), /"kvs": \[\],\n/u);
  await Promise.all(
    Array.from({ length: 2 * KEYS_PER_PAGE + 7 }, (_, at) => client.put(`k${at}`, `${at % 7}`)),
  );
  await client.put("l", "behind the range");
  const list = context.mock.method(QuorateClient.prototype, "list");
  for (const [flags, options] of READS) {
    const { revision, count, more, kvs, ageMs } = await client.list({ prefix: "k" }, options);
    list.mock.resetCalls();
    const records = kvs.map((record) => recordFields(record, { keysOnly: "keysOnly" in options }));
    const fields = { revision: String(revision), count, more, kvs: records, ageMs };
    assert.equal(await run(`get k --prefix ${flags} -o json`), jsonDocument("RangeResult", fields));
    const lines = kvs.map((record) => `${record.keyText()}\n${record.text()}\n`);
    assert.equal(await run(`get k --prefix ${flags}`), lines.join(""));
    const listed = list.mock.calls.map((call) => call.arguments[1]?.countOnly);
    assert.deepEqual(listed, [true], "only the count is read in one call");
  }
});
