import assert from "node:assert/strict";
import { test } from "node:test";
import { MessageRates } from "../../src/reports/message-rates.ts";

test("message rates: a peer's rate is the number of messages counted in the last complete second", () => {
  let nowMs = 250;
  const rates = new MessageRates({ nowMs: () => nowMs });
  const ratesOfPeers = () => ["n2", "n3", "n4"].map((id) => rates.perSecond(id));
  for (; nowMs < 1250; nowMs += 50) {
    assert.deepEqual(ratesOfPeers(), [0, 0, 0]);
    rates.onMessageReceived("n2");
    if (nowMs % 500 === 0) rates.onMessageReceived("n3");
  }
  rates.onStep();
  rates.onMessageReceived("n4");
  assert.deepEqual(ratesOfPeers(), [20, 2, 0]);
  nowMs += 1000;
  assert.deepEqual(ratesOfPeers(), [0, 0, 1]);
});

test("message rates: the per-second rate excludes a message received before a five-second process pause", () => {
  let nowMs = 0;
  const rates = new MessageRates({ nowMs: () => nowMs });
  rates.onMessageReceived("n2");
  nowMs = 5000;
  assert.equal(rates.perSecond("n2"), 0);
});
