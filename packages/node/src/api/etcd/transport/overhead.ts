/*
 * Node.js parses some input without telling JavaScript: frames such as WINDOW_UPDATE, and blank lines in
 * HTTP/1.1. A flood of it shows only in the socket's counters, so those are polled.
 */
import type { Socket } from "node:net";
import type { Clock, Timer } from "../../../ports/clock.ts";
import { OVERHEAD } from "./limits.ts";

/** The bytes that one connection has sent beyond what its calls and our responses explain. */
export class Overhead {
  readonly #socket: Pick<Socket, "bytesRead" | "bytesWritten">;
  #explainedBytes = 0;
  #checkedMs: number;

  constructor(socket: Pick<Socket, "bytesRead" | "bytesWritten">, nowMs: number) {
    this.#socket = socket;
    this.#checkedMs = nowMs;
  }

  explain(bytes: number): void {
    this.#explainedBytes += bytes;
  }

  /** Negative while the connection has credit. */
  measure(nowMs: number): number {
    // A client acknowledges what it reads, with window updates and pings.
    const netBytes = this.#socket.bytesRead - this.#socket.bytesWritten;
    const explainedBytes = this.#explainedBytes + (nowMs - this.#checkedMs) * OVERHEAD.bytesPerMs;
    this.#explainedBytes = Math.min(explainedBytes, netBytes + OVERHEAD.creditMaxBytes);
    this.#checkedMs = nowMs;
    return netBytes - this.#explainedBytes;
  }
}

interface Polled {
  checkOverhead(): void;
}

/** Checks a set of connections with one timer. */
export class OverheadPoll {
  readonly #clock: Clock;
  readonly #intervalMs: number;
  readonly #connections = new Set<Polled>();
  #timer: Timer | null = null;

  constructor(clock: Clock, intervalMs: number) {
    this.#clock = clock;
    this.#intervalMs = intervalMs;
  }

  add(connection: Polled): void {
    this.#connections.add(connection);
    this.#timer ??= this.#clock.after(this.#intervalMs, () => this.#poll());
  }

  remove(connection: Polled): void {
    this.#connections.delete(connection);
    if (this.#connections.size > 0) return;
    this.#timer?.cancel();
    this.#timer = null;
  }

  #poll(): void {
    this.#timer = this.#clock.after(this.#intervalMs, () => this.#poll());
    for (const connection of this.#connections) connection.checkOverhead();
  }
}
