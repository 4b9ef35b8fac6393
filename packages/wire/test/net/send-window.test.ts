import assert from "node:assert/strict";
import { test } from "node:test";
import { SendWindow } from "../../src/net/flow/send-window.ts";
import { SeededRandom } from "@quorate/wire/random";
import { ManualTime } from "../../../testkit/src/manual-time.ts";

const FRAME_BYTES = 1000;

/** Connections of one process that send over one link with a FIFO queue, in virtual time. */
class Link {
  roundTripMs: number;
  /** Each round trip differs from `roundTripMs` by up to this much. */
  jitterMs = 0;
  readonly #random = new SeededRandom("jitter");
  readonly #bytesPerMs: number;
  readonly #stack = { ...new ManualTime().stack, nowMs: () => this.#nowMs };
  readonly #senders: Sender[] = [];
  #nowMs = 0;
  #idleAtMs = 0;
  #nonce = 0;

  constructor(bytesPerMs: number, roundTripMs: number) {
    this.#bytesPerMs = bytesPerMs;
    this.roundTripMs = roundTripMs;
  }

  get queueMs(): number {
    return this.#idleAtMs - this.#nowMs;
  }

  /** A connection that has measured the round trip, and sends `loadBytesPerMs` once that is set. */
  connect(): Sender {
    const window = new SendWindow(this.#stack);
    const sender = { window, pongs: [], loadBytesPerMs: 0, backlogBytes: 0, sentBytes: 0 };
    this.#senders.push(sender);
    this.#ping(sender);
    this.run(1000);
    return sender;
  }

  /** Returns the bytes per ms that each connection has sent meanwhile. */
  run(durationMs: number): number[] {
    for (const sender of this.#senders) sender.sentBytes = 0;
    for (const endMs = this.#nowMs + durationMs; this.#nowMs < endMs; this.#nowMs++) {
      for (const sender of this.#senders) this.#send(sender);
    }
    return this.#senders.map(({ sentBytes }) => Math.round(sentBytes / durationMs));
  }

  #send(sender: Sender): void {
    const { window, pongs } = sender;
    for (let pong; (pong = pongs[0]) !== undefined && pong.atMs <= this.#nowMs; pongs.shift()) {
      window.onPong(pong.nonce);
    }
    sender.backlogBytes = Math.min(sender.backlogBytes + sender.loadBytesPerMs, 1_000_000);
    while (sender.backlogBytes >= FRAME_BYTES && window.canSendWhole(FRAME_BYTES)) {
      window.recordSent(FRAME_BYTES);
      sender.backlogBytes -= FRAME_BYTES;
      sender.sentBytes += FRAME_BYTES;
      this.#idleAtMs = Math.max(this.#idleAtMs, this.#nowMs) + FRAME_BYTES / this.#bytesPerMs;
      if (window.isPingDue) this.#ping(sender);
    }
    // The window may have shrunk below what was sent since the last Ping.
    if (window.isPingDue) this.#ping(sender);
  }

  #ping({ window, pongs }: Sender): void {
    const nonce = ++this.#nonce;
    window.onPingSent(nonce);
    const delayMs = this.roundTripMs + (this.#random.below(2001) / 1000 - 1) * this.jitterMs;
    pongs.push({ nonce, atMs: Math.max(this.#idleAtMs, this.#nowMs) + delayMs });
  }
}

interface Sender {
  readonly window: SendWindow;
  readonly pongs: { readonly nonce: number; readonly atMs: number }[];
  loadBytesPerMs: number;
  backlogBytes: number;
  sentBytes: number;
}

test("send window: a busy connection regains its rate after its route has become longer", () => {
  for (const beforeMs of [1, 10, 50]) {
    for (const addedMs of [20, 39, 40, 41, 42, 45, 50, 55, 60, 70, 80, 110, 200]) {
      const link = new Link(100_000, beforeMs);
      link.connect().loadBytesPerMs = 2000;
      link.run(3000);
      link.roundTripMs += addedMs;
      // Just above the target delay, the window shrinks slowly to where it measures the route again.
      link.run(addedMs > 40 && addedMs < 45 ? 60_000 : 10_000);
      const [rate = 0] = link.run(5000);
      assert.ok(rate > 1900, `${rate} kB/s after ${beforeMs} ms became ${link.roundTripMs} ms`);
    }
  }
});

test("send window: jitter around the target delay does not hide a longer route", () => {
  for (const jitterMs of [2, 5, 10]) {
    for (const addedMs of [41, 42, 43]) {
      const link = new Link(100_000, 2);
      link.connect().loadBytesPerMs = 4000;
      link.run(2000);
      link.roundTripMs += addedMs;
      link.jitterMs = jitterMs;
      link.run(40_000);
      const [rate = 0] = link.run(5000);
      assert.ok(rate > 3800, `${rate} kB/s after a rise of ${addedMs} ± ${jitterMs} ms`);
    }
  }
});

test("send window: a connection that starts late gets a share of a busy link, whose queue stays short", () => {
  for (const bytesPerMs of [500, 1250, 12_500]) {
    for (const roundTripMs of [2, 20, 100]) {
      const link = new Link(bytesPerMs, roundTripMs);
      const [early, late] = [link.connect(), link.connect()];
      early.loadBytesPerMs = Infinity;
      link.run(5000);
      late.loadBytesPerMs = Infinity;
      link.run(10_000);
      const [one = 0, other = 0] = link.run(10_000);
      const what = `${one} and ${other} of ${bytesPerMs} kB/s, with ${roundTripMs} ms`;
      assert.ok(Math.min(one, other) >= 0.1 * bytesPerMs, what);
      assert.ok(one + other >= 0.95 * bytesPerMs, what);
      assert.ok(link.queueMs < 100, `${what}: a queue of ${link.queueMs} ms`);
    }
  }
});

test("send window: a megabyte leaves a quiet connection after at most four round trips", () => {
  const link = new Link(125_000, 60);
  const sender = link.connect();
  for (let message = 0; message < 3; message++) {
    sender.backlogBytes = 1_000_000;
    link.run(4.5 * link.roundTripMs);
    assert.equal(sender.backlogBytes, 0);
    link.run(1000);
  }
});

test("send window: six quiet connections that start together on a thin link only double their windows", () => {
  for (const roundTripMs of [2, 20, 50, 100]) {
    const link = new Link(500, roundTripMs);
    const senders = Array.from({ length: 6 }, () => link.connect());
    for (const sender of senders) sender.backlogBytes = 1_000_000;
    for (let ms = 0; ms < 5000; ms++) {
      link.run(1);
      assert.ok(link.queueMs < 360, `a queue of ${link.queueMs} ms, with ${roundTripMs} ms`);
    }
  }
});
