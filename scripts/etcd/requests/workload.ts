/* Generated calls for keys, leases and watches, with checks that both stores still have the same keys. */
import { KeyValue } from "@quorate/wire/etcd";
import type { SeededRandom } from "@quorate/wire/random";
import { fromJson } from "../../../packages/node/src/api/etcd/transport/encoding/json-codec.ts";
import type { EtcdCall } from "../../../packages/node/test/limits/etcd-requests.ts";
import type { Comparison } from "./comparison.ts";
import { GeneratedCalls } from "./generated-calls.ts";
import { compareWatch } from "./watches.ts";

const ALL_KEYS: EtcdCall = ["Range", { key: Buffer.of(0), rangeEnd: Buffer.of(0) }];
const CALLS_PER_WATCH = 8;
const CALLS_PER_CHECK = 10;

export class Workload {
  readonly calls: GeneratedCalls;
  readonly #comparison: Comparison;

  constructor(random: SeededRandom, comparison: Comparison) {
    this.calls = new GeneratedCalls(random);
    this.#comparison = comparison;
  }

  /** `isRestricted`: the clients' user is not root. */
  async run(count: number, isRestricted = false): Promise<void> {
    const draw = (): EtcdCall[] =>
      this.calls.next().filter((call) => this.#comparison.isComparable(call, isRestricted));
    for (let at = 0; at < count; at++) {
      if (at % CALLS_PER_CHECK === 0) await this.#readAll();
      for (const call of draw()) {
        await (call[0] === "Watch" ? this.#watch(call, draw) : this.#send(call));
      }
    }
  }

  /** Returns etcd's reply. */
  async #send(call: EtcdCall, api?: "grpc"): Promise<string> {
    const reply = (await this.#comparison.call(call, api)) ?? "";
    const { store } = this.calls;
    const revision = /"revision":"(\d+)"/u.exec(reply)?.[1];
    if (revision === undefined) return reply;
    store.revision = Number(revision);
    if (call[0] === "Compact") store.compactRevision = (call[1] as { revision: number }).revision;
    return reply;
  }

  #watch(call: EtcdCall, draw: () => EtcdCall[]): Promise<void> {
    const { store } = this.calls;
    return compareWatch(this.#comparison, call, store.revision, async () => {
      for (const other of Array.from({ length: CALLS_PER_WATCH }, draw).flat()) {
        if (other[0] !== "Watch" && other[0] !== "Compact") await this.#send(other);
      }
      return store.revision;
    });
  }

  async #readAll(): Promise<void> {
    this.#comparison.changeMember();
    const reply = await this.#send(ALL_KEYS, "grpc");
    this.calls.store.records = (reply.match(/\{"key":[^}]*\}/gu) ?? []).map((record) => ({
      ...KeyValue.zero,
      ...fromJson(KeyValue, record),
    }));
  }
}
