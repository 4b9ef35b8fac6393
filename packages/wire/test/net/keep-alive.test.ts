import assert from "node:assert/strict";
import { test } from "node:test";

import { systemStack, type NetworkStack, type StackTimer } from "@quorate/wire/net";
import { KeepAlive } from "../../src/net/keep-alive.ts";

/** Time that moves only when a test lets it. */
class ManualTime {
  #nowMs = 0;
  #timers: { readonly dueMs: number; readonly fn: () => void }[] = [];
  readonly stack: NetworkStack = {
    ...systemStack,
    nowMs: () => this.#nowMs,
    after: (delayMs, fn) => this.#add(delayMs, fn),
    soon: (fn) => this.#add(0, fn),
  };

  pass(durationMs: number): void {
    const untilMs = this.#nowMs + durationMs;
    for (;;) {
      const next = this.#timers.toSorted((a, b) => a.dueMs - b.dueMs)[0];
      if (next === undefined || next.dueMs > untilMs) break;
      this.#timers = this.#timers.filter((timer) => timer !== next);
      this.#nowMs = Math.max(this.#nowMs, next.dueMs);
      next.fn();
    }
    this.#nowMs = untilMs;
  }

  /** The process stands still: what falls due meanwhile is late. */
  stall(durationMs: number): void {
    this.#nowMs += durationMs;
  }

  #add(delayMs: number, fn: () => void): StackTimer {
    const timer = { dueMs: this.#nowMs + delayMs, fn };
    this.#timers.push(timer);
    const cancel = (): void => {
      this.#timers = this.#timers.filter((one) => one !== timer);
    };
    return { cancel, unref: () => undefined };
  }
}

class Scene {
  readonly time = new ManualTime();
  isBlocked = false;
  overdueCount = 0;
  readonly keepAlive: KeepAlive = new KeepAlive(
    { intervalMs: 100, silenceMs: 1000 },
    this.time.stack,
    {
      ping: () => 1,
      isBlocked: () => this.isBlocked,
      onOverdue: () => (this.overdueCount += 1),
    },
  );

  /** Lets time pass in which `happens` happens every 50 ms. */
  pass(durationMs: number, happens: () => void): void {
    for (let passedMs = 0; passedMs < durationMs; passedMs += 50) {
      happens();
      this.time.pass(50);
    }
  }
}

test("KeepAlive: a side that talks and never reads is overdue, but not one that reads slowly", () => {
  const scene = new Scene();
  scene.isBlocked = true;
  let heardCount = 0;
  scene.pass(5000, () => {
    scene.keepAlive.heard();
    heardCount += 1;
    if (heardCount % 15 === 0) scene.keepAlive.taken();
  });
  assert.equal(scene.overdueCount, 0);
  scene.pass(1200, () => scene.keepAlive.heard());
  assert.ok(scene.overdueCount > 0);
  assert.ok(scene.keepAlive.unreadMs >= 1000);
  assert.ok(scene.keepAlive.silentMs < 1000);
});

test("KeepAlive: what the other side reads is a sign of life, and a backlog that went is none", () => {
  const scene = new Scene();
  scene.isBlocked = true;
  scene.pass(3000, () => scene.keepAlive.taken());
  scene.isBlocked = false;
  scene.pass(3000, () => scene.keepAlive.heard());
  scene.isBlocked = true;
  scene.pass(800, () => scene.keepAlive.heard());
  assert.equal(scene.overdueCount, 0);
});

test("KeepAlive: time in which this process stood still counts against nobody", () => {
  const scene = new Scene();
  scene.isBlocked = true;
  scene.time.pass(500);
  scene.time.stall(60_000);
  scene.time.pass(300);
  assert.equal(scene.overdueCount, 0);
  scene.time.pass(700);
  assert.ok(scene.overdueCount > 0);
});
