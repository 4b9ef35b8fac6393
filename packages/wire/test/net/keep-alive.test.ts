import assert from "node:assert/strict";
import { test } from "node:test";

import { KeepAlive } from "../../src/net/flow/keep-alive.ts";
import { ManualTime } from "../../../testkit/src/manual-time.ts";

class KeepAliveFixture {
  readonly time = new ManualTime();
  isBlocked = false;
  overdueCount = 0;
  pingCount = 0;
  readonly keepAlive: KeepAlive = new KeepAlive(
    { intervalMs: 100, silenceMs: 1000 },
    { ...this.time.stack, soon: (fn) => this.time.stack.after(0, fn) },
    {
      ping: () => (this.pingCount += 1),
      isWriteBlocked: () => this.isBlocked,
      onUnresponsive: () => (this.overdueCount += 1),
    },
  );

  /** Replies to the latest Ping after `delayMs`, and returns the reported round-trip time. */
  replyAfter(delayMs: number): number | null {
    this.pass(delayMs, () => this.keepAlive.dataReceived());
    this.keepAlive.pongReceived(this.pingCount);
    return this.keepAlive.roundTripMs;
  }

  /** Advances the clock, and calls `happens` every 50 ms. */
  pass(durationMs: number, happens: () => void): void {
    for (let passedMs = 0; passedMs < durationMs; passedMs += 50) {
      happens();
      this.time.advance(50);
    }
  }
}

test("KeepAlive: a peer that never reads times out, but a slow reader does not", () => {
  const scene = new KeepAliveFixture();
  scene.isBlocked = true;
  let heardCount = 0;
  scene.pass(5000, () => {
    scene.keepAlive.dataReceived();
    heardCount += 1;
    if (heardCount % 15 === 0) scene.keepAlive.drained();
  });
  assert.equal(scene.overdueCount, 0);
  scene.pass(1200, () => scene.keepAlive.dataReceived());
  assert.ok(scene.overdueCount > 0);
  assert.ok(scene.keepAlive.writeBlockedMs >= 1000);
  assert.ok(scene.keepAlive.silentMs < 1000);
});

test("KeepAlive: a connection with a full send queue does not time out as long as the peer keeps reading", () => {
  const scene = new KeepAliveFixture();
  scene.isBlocked = true;
  scene.pass(3000, () => scene.keepAlive.drained());
  scene.isBlocked = false;
  scene.pass(3000, () => scene.keepAlive.dataReceived());
  scene.isBlocked = true;
  scene.pass(800, () => scene.keepAlive.dataReceived());
  assert.equal(scene.overdueCount, 0);
});

test("KeepAlive: a stall of the local process does not count towards the peer's timeout", () => {
  const scene = new KeepAliveFixture();
  scene.isBlocked = true;
  scene.time.advance(500);
  scene.time.stall(60_000);
  scene.time.advance(300);
  assert.equal(scene.overdueCount, 0);
  scene.time.advance(700);
  assert.ok(scene.overdueCount > 0);
});

test("KeepAlive: when an outage delays a Pong, the round-trip time is measured again with a new Ping", () => {
  const scene = new KeepAliveFixture();
  assert.equal(scene.replyAfter(0), 0);
  assert.equal(scene.replyAfter(3000), 0);
  assert.equal(scene.pingCount, 3);
  assert.equal(scene.replyAfter(50), 50);
});

test("KeepAlive: a sudden jump in round-trip time is not reported until the next measurement confirms the jump", () => {
  const scene = new KeepAliveFixture();
  assert.equal(scene.replyAfter(0), 0);
  assert.equal(scene.replyAfter(500), 0);
  assert.equal(scene.replyAfter(400), 400);
});
