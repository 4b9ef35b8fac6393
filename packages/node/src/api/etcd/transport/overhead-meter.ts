/*
 * Detects clients that flood a connection with protocol overhead. Node.js consumes some input
 * without emitting any event: HTTP/2 frames such as WINDOW_UPDATE, and blank lines in HTTP/1.1.
 * Such input shows only in the socket's byte counters, so those are polled.
 */
import type { Socket } from "node:net";
import type { Clock, Timer } from "../../../ports/clock.ts";
import { OVERHEAD_LIMITS } from "./limits.ts";

/**
 * Measures one connection's overhead: the bytes that the client sends besides request bodies. Some
 * overhead is normal, so the client has an allowance, called credit. The credit grows with each
 * call, with each response byte, and over time.
 */
export class OverheadMeter {
  /**
   * The bytes that the connection recently sent besides request bodies, with exponential decay.
   * {@link addCredit} does not reduce this.
   */
  recentBytes = 0;
  readonly #socket: Pick<Socket, "bytesRead" | "bytesWritten">;
  #allowedBytes = 0;
  /**
   * The socket's `bytesRead` at the last check, plus the request body bytes that have arrived
   * since. Whatever the socket has read beyond this number is new overhead.
   */
  #countedBytes = 0;
  #lastCheckAtMs: number;

  constructor(socket: Pick<Socket, "bytesRead" | "bytesWritten">, nowMs: number) {
    this.#socket = socket;
    this.#lastCheckAtMs = nowMs;
  }

  /** Records request body bytes that have arrived. */
  recordBodyBytes(bytes: number): void {
    this.#allowedBytes += bytes;
    this.#countedBytes += bytes;
  }

  /**
   * Allows the client `bytes` more of overhead, for example for a call's headers. The client can
   * spend the credit on any kind of overhead.
   */
  addCredit(bytes: number): void {
    this.#allowedBytes += bytes;
  }

  /**
   * Returns how many bytes of overhead the client has sent beyond its credit. Negative while credit
   * remains.
   */
  measureExcessBytes(nowMs: number): number {
    const { bytesRead, bytesWritten } = this.#socket;
    const decayedBytes =
      this.recentBytes / 2 ** ((nowMs - this.#lastCheckAtMs) / OVERHEAD_LIMITS.halfLifeMs);
    this.recentBytes = Math.max(0, decayedBytes + bytesRead - this.#countedBytes);
    this.#countedBytes = bytesRead;
    // Allow one byte of input per byte written, because a client acknowledges what it reads with
    // window updates and pings.
    const netBytes = bytesRead - bytesWritten;
    const allowedBytes =
      this.#allowedBytes + (nowMs - this.#lastCheckAtMs) * OVERHEAD_LIMITS.creditBytesPerMs;
    this.#allowedBytes = Math.min(allowedBytes, netBytes + OVERHEAD_LIMITS.creditMaxBytes);
    this.#lastCheckAtMs = nowMs;
    return netBytes - this.#allowedBytes;
  }
}

interface PolledConnection {
  readonly overheadMeter: OverheadMeter;
  /** Connections of the same user share a limit. */
  readonly userName: string;
  disconnect(): void;
}

type OverheadPollerLimits = Readonly<Record<"maxBytes" | "sharedMaxBytes" | "pollMs", number>>;

/**
 * Polls connections with one timer, and disconnects those with too much overhead. There are two
 * limits:
 * - `maxBytes`: how far one connection may exceed its credit.
 * - `sharedMaxBytes`: the recent overhead of one user's connections together. It ignores credit,
 * because a client can gain more credit just by making more calls or opening more connections.
 */
export class OverheadPoller {
  readonly #clock: Clock;
  readonly #limits: OverheadPollerLimits;
  readonly #connections = new Set<PolledConnection>();
  #timer: Timer | null = null;

  constructor(clock: Clock, limits: OverheadPollerLimits) {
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
    let totalRecentBytes = 0;
    for (const connection of this.#connections) {
      if (connection.overheadMeter.measureExcessBytes(nowMs) > maxBytes) connection.disconnect();
      else totalRecentBytes += connection.overheadMeter.recentBytes;
    }
    if (totalRecentBytes <= sharedMaxBytes) return;
    const quietestFirst = [...this.#connections].toSorted(
      (one, other) => one.overheadMeter.recentBytes - other.overheadMeter.recentBytes,
    );
    for (const userConnections of Map.groupBy(quietestFirst, ({ userName }) => userName).values()) {
      // Leave the user's busiest connection out of the sum. A single connection can have a
      // legitimate reason to use all its credit, for example when many of its large calls are
      // refused.
      const bytesExceptBusiest = userConnections
        .slice(0, -1)
        .reduce((sum, { overheadMeter }) => sum + overheadMeter.recentBytes, 0);
      if (bytesExceptBusiest <= sharedMaxBytes) continue;
      // Keep the quietest connections, up to an eighth of the limit in total, and disconnect the
      // rest. If the total were left just below the limit, it could exceed the limit again at every
      // poll.
      let keptBytes = 0;
      for (const connection of userConnections) {
        keptBytes += connection.overheadMeter.recentBytes;
        if (keptBytes > sharedMaxBytes / 8) connection.disconnect();
      }
    }
  }
}
