import assert from "node:assert/strict";
import { setTimeout as pause } from "node:timers/promises";
import type { QuorateClient } from "@quorate/client/lib";
import { report } from "./terminal.ts";

const PREFIX = "shop/written/";
const WRITE_EVERY_MS = 5;

/** No operation of the guide may make a write wait this long, even on a busy machine. */
export const WRITE_TIMEOUT_MS = 30_000;

/** An application that writes one new key after the other. Any failed write fails the proof. */
export class Writer {
  #client: QuorateClient;
  #acknowledged = 0;
  #slowestMs = 0;
  #failure: Error | null = null;
  #isStopped = false;
  #writing: Promise<unknown> = Promise.resolve();
  readonly #running: Promise<void>;

  constructor(client: QuorateClient) {
    this.#client = client;
    this.#running = this.#write().catch((cause: unknown) => {
      this.#failure = new Error(`write ${this.#acknowledged} failed`, { cause });
    });
  }

  /** Continues with another client, as an application does that was deployed with new credentials. */
  async continueWith(client: QuorateClient): Promise<void> {
    const old = this.#client;
    this.#client = client;
    await this.#writing.catch(() => undefined);
    await old.close();
  }

  /** Runs an operation, and checks that writes went on and that none is lost. */
  async during(what: string, operation: () => Promise<unknown>): Promise<void> {
    const before = this.#acknowledged;
    this.#slowestMs = 0;
    await operation();
    const after = this.#acknowledged;
    while (this.#acknowledged < after + 2 && this.#failure === null) await pause(WRITE_EVERY_MS);
    if (this.#failure !== null) throw this.#failure;
    const figures = `${this.#acknowledged - before} writes, the slowest ${Math.round(this.#slowestMs)} ms`;
    await this.#assertWrittenOnce(this.#acknowledged);
    report("ok", `${what}: ${figures}, none failed or lost`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    await this.#client.close();
    await this.#running;
  }

  async #assertWrittenOnce(count: number): Promise<void> {
    const { kvs } = await this.#client.list({ prefix: PREFIX });
    const found = new Map(kvs.map((kv) => [kv.keyText(), `${kv.text()} ${kv.version}`]));
    const numbers = Array.from({ length: count }, (_, at) => at);
    const wrong = numbers.filter((at) => found.get(PREFIX + at) !== `${at} 1`);
    assert.deepEqual(wrong, [], "acknowledged writes are lost, or were applied twice");
  }

  async #write(): Promise<void> {
    while (!this.#isStopped) {
      const beganMs = performance.now();
      this.#writing = this.#client.put(PREFIX + this.#acknowledged, String(this.#acknowledged));
      await this.#writing;
      this.#acknowledged += 1;
      this.#slowestMs = Math.max(this.#slowestMs, performance.now() - beganMs);
      await pause(WRITE_EVERY_MS);
    }
  }
}
