import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import type { Refusal, RevisionEvents, WatchEvent, WatchOptions } from "../operations.ts";
import { toEvent } from "./gateway-answers.ts";
import type { GatewayEvent } from "./gateway-answers.ts";
import { toJson } from "./gateway-requests.ts";

interface WatchResponse {
  readonly created?: boolean;
  readonly canceled?: boolean;
  readonly compact_revision?: string;
  readonly events?: readonly GatewayEvent[];
}

/** One watch over the JSON gateway. */
export class GatewayWatch {
  readonly #lines: AsyncIterator<string>;
  readonly #events: WatchEvent[] = [];

  private constructor(lines: AsyncIterator<string>) {
    this.#lines = lines;
  }

  /** Returns once etcd has confirmed the watch. The watch ends when etcd exits. */
  static async open(url: string, revision: number, options: WatchOptions): Promise<GatewayWatch> {
    const body = toJson({ createRequest: { ...options, startRevision: revision } });
    const answer = await fetch(`${url}/v3/watch`, { method: "POST", body });
    assert(answer.body !== null);
    const lines = createInterface({ input: Readable.fromWeb(answer.body) });
    const watch = new GatewayWatch(lines[Symbol.asyncIterator]());
    const { created } = await watch.#next();
    assert.equal(created, true);
    return watch;
  }

  /** Waits for an event of this revision. Returns all events so far. */
  async answerUntil(revision: number): Promise<RevisionEvents[] | Refusal> {
    while ((this.#events.at(-1)?.kv.modRevision ?? 1) < revision) {
      const { canceled, compact_revision, events = [] } = await this.#next();
      if (compact_revision !== undefined) return { error: "Compacted" };
      assert.notEqual(canceled, true);
      this.#events.push(...events.map(toEvent));
    }
    const byRevision = Map.groupBy(this.#events, ({ kv }) => kv.modRevision);
    return [...byRevision].map(([at, events]) => ({ revision: at, events }));
  }

  /** The same for a watch that cannot be compacted. */
  async eventsUntil(revision: number): Promise<RevisionEvents[]> {
    const answer = await this.answerUntil(revision);
    assert(Array.isArray(answer));
    return answer;
  }

  async #next(): Promise<WatchResponse> {
    const line = await this.#lines.next();
    if (line.done === true) throw new Error("the stream of a watch ended");
    return (JSON.parse(line.value) as { result: WatchResponse }).result;
  }
}
