/*
 * Node.js parses some input without telling JavaScript: frames such as WINDOW_UPDATE, and blank lines in
 * HTTP/1.1. A flood of it shows only in the socket's counters, so those are polled.
 */
import type { Socket } from "node:net";
import type { Clock, Timer } from "../../../ports/clock.ts";
import { OVERHEAD } from "./limits.ts";

/** The bytes that one connection has sent beyond what its calls and our responses account for. */
export class Overhead {
  /** What it has lately sent besides the bodies that we saw. No credit reduces this. */
  recentBytes = 0;
  readonly #socket: Pick<Socket, "bytesRead" | "bytesWritten">;
  #allowedBytes = 0;
  /** What had been read at the last check, and the bodies since. */
  #countedBytes = 0;
  #checkedMs: number;

  constructor(socket: Pick<Socket, "bytesRead" | "bytesWritten">, nowMs: number) {
    this.#socket = socket;
    this.#checkedMs = nowMs;
  }

  /** Records request body bytes that have arrived. */
  explain(bytes: number): void {
    this.#allowedBytes += bytes;
    this.#countedBytes += bytes;
  }

  /** Allows for bytes that may arrive without an event. The client can send anything in their place. */
  credit(bytes: number): void {
    this.#allowedBytes += bytes;
  }

  /** Negative while the connection has credit. */
  measure(nowMs: number): number {
    const { bytesRead, bytesWritten } = this.#socket;
    const decayedBytes = this.recentBytes / 2 ** ((nowMs - this.#checkedMs) / OVERHEAD.halfLifeMs);
    this.recentBytes = Math.max(0, decayedBytes + bytesRead - this.#countedBytes);
    this.#countedBytes = bytesRead;
    // A client acknowledges what it reads, with window updates and pings.
    const netBytes = bytesRead - bytesWritten;
    const allowedBytes = this.#allowedBytes + (nowMs - this.#checkedMs) * OVERHEAD.bytesPerMs;
    this.#allowedBytes = Math.min(allowedBytes, netBytes + OVERHEAD.creditMaxBytes);
    this.#checkedMs = nowMs;
    return netBytes - this.#allowedBytes;
  }
}

interface PolledConnection {
  readonly overhead: Overhead;
  /** Connections with the same name share a limit. */
  readonly sender: string;
  disconnect(): void;
}

type PollLimits = Readonly<Record<"maxBytes" | "sharedMaxBytes" | "pollMs", number>>;

/**
 * Checks a set of connections with one timer. Credit is cheap to get, and grows with the number of
 * connections, so those of one sender also share a limit that ignores it.
 */
export class OverheadPoll {
  readonly #clock: Clock;
  readonly #limits: PollLimits;
  readonly #connections = new Set<PolledConnection>();
  #timer: Timer | null = null;

  constructor(clock: Clock, limits: PollLimits) {
    this.#clock = clock;
    this.#limits = limits;
  }

  add(connection: PolledConnection): void {
    this.#connections.add(connection);
    this.#timer ??= this.#clock.after(this.#limits.pollMs, () => this.#poll());
  }

  remove(connection: PolledConnection): void {
    this.#connections.delete(connection);
    if (this.#connections.size > 0) return;
    this.#timer?.cancel();
    this.#timer = null;
  }

  #poll(): void {
    const { maxBytes, sharedMaxBytes, pollMs } = this.#limits;
    this.#timer = this.#clock.after(pollMs, () => this.#poll());
    const nowMs = this.#clock.nowMs();
    let allBytes = 0;
    for (const connection of this.#connections) {
      if (connection.overhead.measure(nowMs) > maxBytes) connection.disconnect();
      else allBytes += connection.overhead.recentBytes;
    }
    if (allBytes <= sharedMaxBytes) return;
    const quietestFirst = [...this.#connections].toSorted(
      (one, other) => one.overhead.recentBytes - other.overhead.recentBytes,
    );
    for (const group of Map.groupBy(quietestFirst, ({ sender }) => sender).values()) {
      // One connection may use all its credit, as it does when many large calls are refused.
      const rest = group.slice(0, -1).reduce((sum, { overhead }) => sum + overhead.recentBytes, 0);
      if (rest <= sharedMaxBytes) continue;
      // Stopping just below the limit would let the others fill it again at every poll.
      let keptBytes = 0;
      for (const connection of group) {
        keptBytes += connection.overhead.recentBytes;
        if (keptBytes > sharedMaxBytes / 8) connection.disconnect();
      }
    }
  }
}
