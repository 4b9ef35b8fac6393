import assert from "node:assert/strict";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import { HostedApplication } from "../../src/kv/hosted-application.ts";

const FORMS = ["apply(#) {@}", "['apply'](#) {@}", "apply: function /* (a, b) */ named(#) {@}"];
const FIRST = ["command", "[kind, size = 1]", "c = f(1, ')')", "c /* , x = 1) */", "c // it's\n"];

function countArguments(second: string, body = ""): Set<number | undefined> {
  const sources = FORMS.flatMap((form) =>
    FIRST.map((first) => form.replace("#", `${first}, ${second}`)),
  );
  return new Set(
    sources.map((source) => {
      const application = runInNewContext(
        `({${source.replace("@", () => `return Uint8Array.of(arguments.length); ${body}`)}})`,
      );
      return new HostedApplication(application).apply(Uint8Array.of(1), {
        index: 1,
        timeMs: 2,
      })?.[0];
    }),
  );
}

test("the application's apply() is not passed a context if its second parameter has a default such as false or 0", () => {
  for (const value of [
    "false",
    "!0",
    "-1",
    "1e-3",
    ".5",
    "1n",
    "'a,)'",
    '"\\""',
    "`x`",
    "0, more",
  ]) {
    assert.deepEqual(countArguments(`dryRun   = ${value}`), new Set([1]), value);
  }
});

test("an application's apply() receives the context even if that parameter defaults to {} or null", () => {
  const defaults = [
    "{}",
    "null",
    "void 0",
    "{ index: 0 }",
    "falseContext",
    "0 || NONE",
    "at(1, 2)",
  ];
  const others = [
    "",
    "context",
    "{ index = 0 }",
    "{ index } = 0",
    "...rest",
    "context, dryRun = false",
  ];
  for (const second of [...defaults.map((value) => `context = ${value}`), ...others]) {
    assert.deepEqual(countArguments(second), new Set([2]), second);
  }
});

test("application: apply() receives the entry's context in an optional second parameter only if its source reads context fields from it", () => {
  for (const body of [
    "x ? x.index : 0",
    "x?.timeMs",
    "`job-${x.index}`",
    "const { index: id } = x",
    "const { timeMs = 0 } = x || {}",
    "const { index } = x ?? {}",
    "const { index } = x ? x : { index: 0 }",
    "x['index']",
    "x?.['index']",
    "const context = x || { index: 0 }",
    "const { index } = (x || {})",
    "log((x || {}).index)",
    "log({ ...x, kind })",
    "log({ kind, ...x })",
  ]) {
    assert.deepEqual(countArguments("x = false", body), new Set([2]), body);
  }
  for (const body of [
    "x.indexOf('a')",
    "box.index",
    "this.x.index",
    "/* x.index */",
    "const { index } = xs",
    "const { index } = x ? draft : state",
    "log((x ? draft : state).index)",
    "x ? ['index'] : []",
    "find(x || 1).index",
    "log([...x, {}])",
    "log({ ...x && { isDraft: true } })",
    "deposit(1, x)",
    "if (x || box.index < 0) return",
    "const target = x || { balance: 0 }",
    "const { index } = x === true ? draft : state",
  ]) {
    assert.deepEqual(countArguments("x = false", body), new Set([1]), body);
  }
});
