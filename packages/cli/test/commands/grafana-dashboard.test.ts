/**
 * Grafana gives a stat without data the colour of its lowest threshold, unless a value mapping matches
 * null. In a time series, it draws a numeric `noValue` as if it had been measured.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { REPOSITORY } from "../system/manual.ts";

interface Panel {
  readonly title: string;
  readonly type: string;
  readonly targets: readonly { readonly expr: string; readonly instant?: boolean }[];
  readonly fieldConfig: {
    readonly overrides?: unknown;
    readonly defaults: {
      readonly noValue?: string;
      readonly custom?: { readonly spanNulls?: unknown };
      readonly mappings?: readonly {
        readonly type: string;
        readonly options: { match: string; result: { text: string; color: string } };
      }[];
    };
  };
}

const { panels, templating } = JSON.parse(
  readFileSync(join(REPOSITORY, "monitoring/dashboard.json"), "utf8"),
) as { panels: readonly Panel[]; templating: { list: readonly { name: string; query: string }[] } };

test("Grafana: no panel shows missing data as a number, or draws a line across a gap", () => {
  for (const { title, type, targets, fieldConfig } of panels) {
    assert.match(type, /^(?:stat|timeseries)$/u, `${title}: how does it show missing data?`);
    assert.equal(fieldConfig.overrides, undefined, title);
    assert.match(fieldConfig.defaults.noValue ?? "", /^no/u, title);
    assert.equal(fieldConfig.defaults.custom?.spanNulls ?? false, false, title);
    for (const { expr } of targets) assert.doesNotMatch(expr, /\bvector\(|\bor\b/u, title);
  }
});

test("Grafana: a stat panel without data shows a warning colour instead of its last value", () => {
  for (const { title, targets, fieldConfig } of panels.filter(({ type }) => type === "stat")) {
    const { noValue, mappings: [first] = [] } = fieldConfig.defaults;
    assert.deepEqual([first?.type, first?.options.match], ["special", "null+nan"], title);
    assert.equal(first?.options.result.text, noValue, title);
    assert.match(first?.options.result.color ?? "", /^(?:orange|red)$/u, title);
    for (const { instant } of targets) assert.equal(instant, true, title);
  }
});

test("Grafana: a cluster whose nodes are all down can still be selected", () => {
  const job = templating.list.find(({ name }) => name === "job");
  assert.match(job?.query ?? "", /^label_values\(up\{/u);
});
