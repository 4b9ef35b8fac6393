import assert from "node:assert/strict";
import { test } from "node:test";

import { RequestError } from "@quorate/client/lib";

import { Latencies, LoadGenerator } from "../../src/bench/load-generator.ts";

const { signal } = new AbortController();

test("load generator: sends each request once, with at most one request in flight per client", async () => {
  const seen: number[] = [];
  let underWay = 0;
  let most = 0;
  const load = new LoadGenerator({ clients: 3, total: 20, ratePerSecond: null, signal });
  const { latencies, failed } = await load.run(async (number) => {
    seen.push(number);
    underWay += 1;
    most = Math.max(most, underWay);
    await Promise.resolve();
    underWay -= 1;
  });
  assert.deepEqual(
    seen,
    Array.from({ length: 20 }, (_, number) => number),
  );
  assert.deepEqual([most, latencies.count, failed], [3, 20, 0]);
});

test("load generator: at a fixed rate, latency is measured from a request's scheduled time and includes queueing", async (t) => {
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  const load = new LoadGenerator({ clients: 1, total: 5, ratePerSecond: 1_000_000, signal });
  const { latencies } = await load.run(() => Promise.resolve((nowMs += 2)));
  // The last one was due with the first, and ended behind all others.
  assert.ok(latencies.quantile(1) >= 5 * 2 - 0.1);
});

test("load generator: counts failed requests and keeps the first error", async () => {
  const load = new LoadGenerator({ clients: 1, total: 3, ratePerSecond: null, signal });
  const result = await load.run((number) =>
    number === 0
      ? Promise.resolve()
      : Promise.reject(new RequestError("timeout", "unknown", { message: `no. ${number}` })),
  );
  assert.deepEqual([result.latencies.count, result.failed], [1, 2]);
  assert.equal(result.firstFailure?.message, "no. 1");
});

test("Latencies: percentiles are accurate to within 0.2%", () => {
  const latencies = new Latencies();
  for (let ms = 1; ms <= 1_000; ms++) latencies.add(ms);
  for (const share of [0.5, 0.9, 0.99]) {
    assert.ok(Math.abs(latencies.quantile(share) / (share * 1_000) - 1) < 0.002, String(share));
  }
  assert.equal(new Latencies().quantile(0.5), 0);
});
