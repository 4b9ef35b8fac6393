import assert from "node:assert/strict";
import { test } from "node:test";

import { RequestError } from "@quorate/client/lib";

import { Latencies, Load } from "../../src/bench/load.ts";

const { signal } = new AbortController();

test("Load: never more requests at a time than clients, and each of them once", async () => {
  const seen: number[] = [];
  let underWay = 0;
  let most = 0;
  const load = new Load({ clients: 3, total: 20, ratePerSecond: null, signal });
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

test("Load: with a rate, a request that waits for its turn is late from the moment it was due", async (t) => {
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  const load = new Load({ clients: 1, total: 5, ratePerSecond: 1_000_000, signal });
  const { latencies } = await load.run(() => Promise.resolve((nowMs += 2)));
  // The last one was due with the first, and ended behind all others.
  assert.ok(latencies.at(1) >= 5 * 2 - 0.1);
});

test("Load: counts what fails, and keeps the first reason", async () => {
  const load = new Load({ clients: 1, total: 3, ratePerSecond: null, signal });
  const result = await load.run((number) =>
    number === 0
      ? Promise.resolve()
      : Promise.reject(new RequestError("timeout", "unknown", { message: `no. ${number}` })),
  );
  assert.deepEqual([result.latencies.count, result.failed], [1, 2]);
  assert.equal(result.firstFailure?.message, "no. 1");
});

test("Latencies: exact to a thousandth, whatever their number", () => {
  const latencies = new Latencies();
  for (let ms = 1; ms <= 1_000; ms++) latencies.add(ms);
  for (const share of [0.5, 0.9, 0.99]) {
    assert.ok(Math.abs(latencies.at(share) / (share * 1_000) - 1) < 0.002, String(share));
  }
  assert.equal(new Latencies().at(0.5), 0);
});
