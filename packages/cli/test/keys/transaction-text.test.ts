import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { test } from "node:test";

import { ALL_KEYS, compare, op, type Step } from "@quorate/client/lib";

import { readTransaction, type ParsedTransaction } from "../../src/keys/transaction-text.ts";

function read(text: string): Promise<ParsedTransaction> {
  return readTransaction(Readable.from(text.split("\n")), {
    showPrompt: () => undefined,
    mustReachEnd: true,
  });
}

function operations(steps: readonly Step<unknown>[]): unknown[] {
  return steps.map(({ operation }) => operation);
}

test("txn input in etcdctl's syntax is parsed into conditions and two branches", async () => {
  const typed = await read(`mod("key1") > "0"
ver("k\\xfc") = "3"
  lease("k") != "00ab"
value("k") < "\\n"

put key1 "over  wrote" --prev-kv
put key2 'as "it" is'
put json {"a":1}
get a c --limit 2 --sort-by MODIFY

del --prefix users/
`);
  assert.deepEqual(typed.compare, [
    compare("key1", "mod", ">", 0),
    compare(Buffer.from("k\xfc", "latin1"), "version", "=", 3),
    compare("k", "lease", "!=", "ab"),
    compare("k", "value", "<", "\n"),
  ]);
  assert.deepEqual(
    operations(typed.success),
    operations([
      op.put("key1", "over  wrote", { prevKv: true }),
      op.put("key2", 'as "it" is'),
      op.put("json", '{"a":1}'),
      op.list({ from: "a", to: "c" }, { limit: 2, sortBy: "mod", order: "ascend" }),
    ]),
  );
  assert.deepEqual(operations(typed.failure), operations([op.deleteRange({ prefix: "users/" })]));
});

test("txn input may omit the conditions and the failure branch", async () => {
  const { compare: conditions, success, failure } = await read("\nget a");
  assert.deepEqual([conditions.length, success.length, failure.length], [0, 1, 0]);
});

test("a syntax error in txn input is reported with its line number", async () => {
  const mistakes = [
    ['mod("a") ~ "1"', /line 1: expected a condition/u],
    ['constructor("a") = "1"', /line 1: expected a condition/u],
    ['mod("a") > "x"', /line 1: .*"x" is not a whole number/u],
    ["\nput a", /line 2: the value is missing/u],
    ["\nget a\nputt a b", /line 3: unknown command 'putt'/u],
    ["\nget a --pretty", /line 2: unknown option '--pretty'/u],
    ['\nput a "b', /line 2: invalid quoting/u],
    ["\n\n\n\nput a b", /line 5: unexpected fourth part/u],
  ] as const;
  for (const [text, message] of mistakes) {
    await assert.rejects(read(text), { code: "usage", message });
  }
});

test("txn input is rejected if it is empty, or if a stray blank line would change its meaning", async () => {
  const condition = 'version("stock") = "0"';
  const mistakes = [
    ["", /^the transaction is empty/u],
    [" \n\n\n", /^the transaction is empty/u],
    [`${condition}\n\n\nput stock 9`, /^line 3: .* only if a condition is false/u],
    ["\n\nput a 1\n", /^line 2: .* would never run/u],
    ["\nput a 1\n\nput b 2", /^line 3: .* would never run/u],
  ] as const;
  for (const [text, message] of mistakes) {
    await assert.rejects(read(text), { code: "usage", message });
  }
  const forEtcdctl = await read(`${condition}\n\n\nput stock 9\n`);
  assert.deepEqual([forEtcdctl.success.length, forEtcdctl.failure.length], [0, 1]);
  assert.equal((await read(condition)).compare.length, 1);
});

test("a del in a txn needs --range for two operands, and -y for a range from an empty key", async () => {
  for (const [line, message] of [
    ["del a b", /give one key/u],
    ["del a --range", /--range needs/u],
    ['del "" --prefix', /every key in the cluster: add -y/u],
    ['del "\\x00" --from-key', /every key in the cluster: add -y/u],
    ['del "" b --range', /every key before .*: add -y/u],
  ] as const) {
    await assert.rejects(read(`\n${line}`), { code: "usage", message });
  }
  const { success } = await read('\ndel a b --range\ndel "" --prefix -y\ndel a');
  const selections = [{ from: "a", to: "b" }, ALL_KEYS, "a"];
  assert.deepEqual(operations(success), operations(selections.map((keys) => op.deleteRange(keys))));
});
