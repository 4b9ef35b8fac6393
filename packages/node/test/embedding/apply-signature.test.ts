import assert from "node:assert/strict";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import { validateApplication } from "../../src/embedding/application-claim.ts";

const FORMS = [
  "apply(#) {}",
  "['apply'](#) {}",
  "apply: function /* (a, b) */ named(#) {}",
  "apply: (#) => f(1, x = 2)",
];
const FIRST = ["command", "[kind, size = 1]", "c = f(1, ')')", "c /* , x = 1) */", "c // it's\n"];

function validate(method: string): void {
  validateApplication(runInNewContext(`({ save() {}, load() {}, ${method} })`));
}

function methodsWith(second: string): string[] {
  return FORMS.flatMap((form) => FIRST.map((first) => form.replace("#", `${first}, ${second}`)));
}

test("application: an apply whose second parameter has a default such as false or 0 is refused", () => {
  const numbers = ["-1", "1e-3", ".5", "1n", "NaN", "-Infinity", "0, more"];
  for (const value of ["false", "!0", "'a,)'", '"\\""', "`x`", "'//'", ...numbers]) {
    for (const method of methodsWith(`dryRün   = ${value}`)) {
      assert.throws(() => validate(method), /second parameter.*remove/u, method);
    }
  }
});

test("application: an apply whose second parameter can be the context is accepted", () => {
  const defaults = ["{}", "null", "void 0", "{ index: 0 }", "falseContext", "at(1, 2)"];
  const others = ["", "context", "{ index = 0 }", "...rest", "context, dryRun = false"];
  const methods = [...defaults.map((value) => `context = ${value}`), ...others].flatMap(
    methodsWith,
  );
  for (const method of [...methods, "apply: c => f(c, x = 1)"]) {
    assert.doesNotThrow(() => validate(method), method);
  }
});
