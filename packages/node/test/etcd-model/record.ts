/** Run by hand: queries the installed etcd and rewrites `recorded-answers.jsonl`. */
import assert from "node:assert/strict";
import { randomOperations } from "./random-operations.ts";
import { withEtcd, installedVersion } from "./recording/etcd-process.ts";
import { fromGateway } from "./recording/gateway-answers.ts";
import type { GatewayAnswer } from "./recording/gateway-answers.ts";
import { toGateway } from "./recording/gateway-requests.ts";
import { GatewayWatch } from "./recording/gateway-watch.ts";
import type {
  EtcdAnswer,
  EtcdOperation,
  RevisionEvents,
  WatchEvent,
  WatchOptions,
} from "./operations.ts";
import { writeRecorded } from "./recording/recorded.ts";
import type { AnsweredOperation, AnsweredWatch, Recorded } from "./recording/recorded.ts";

const SEED = 1;
const COUNT = 2000;
const EVERYTHING = { key: "\0", rangeEnd: "\0" };

/** Cases that random operations seldom meet. */
const RARE: readonly EtcdOperation[] = [
  // Works once, and only before any other compaction.
  { kind: "compact", revision: 0 },
  { kind: "compact", revision: 0 },
  // Without an order only the first keys are sorted, but all of them if there is a filter.
  { kind: "put", key: "a", value: "3" },
  { kind: "put", key: "b", value: "2" },
  { kind: "put", key: "c", value: "1" },
  { kind: "range", ...EVERYTHING, limit: 1, sortTarget: "VALUE" },
  { kind: "range", ...EVERYTHING, limit: 1, sortTarget: "VALUE", minModRevision: 1 },
  // The event of this put has no previous value.
  {
    kind: "txn",
    compare: [],
    success: [
      { kind: "deleteRange", ...EVERYTHING },
      { kind: "put", key: "b" },
    ],
    failure: [],
  },
  // etcd raises this TTL to its minimum.
  { kind: "leaseGrant", id: 9, ttl: 0 },
  { kind: "leaseRevoke", id: 9 },
];

/** Each watches `a`, whose put and delete end it. */
const WATCHES: readonly WatchOptions[] = [
  EVERYTHING,
  { ...EVERYTHING, prevKv: true },
  { ...EVERYTHING, prevKv: true, filters: ["NOPUT"] },
  { key: "a", prevKv: true, filters: ["NODELETE"] },
  { key: "a", rangeEnd: "b" },
];

export async function record(seed: number = SEED, count: number = COUNT): Promise<Recorded> {
  const version = installedVersion();
  if (version === undefined) throw new Error("etcd is not installed");
  return await withEtcd(async (url) => {
    const everything = await GatewayWatch.open(url, 1, { ...EVERYTHING, prevKv: true });
    const recorder = new Recorder(url, everything);
    for (const operation of RARE) await recorder.run(operation);
    for (const operation of randomOperations(seed, count)) await recorder.run(operation);
    // What a watch is told of the compaction revision itself depends on what happened there.
    await recorder.watchFrom(({ type }) => type === "DELETE");
    await recorder.watchFrom(({ type, kv }) => type === "PUT" && kv.version > 1);
    const { operations, watches } = recorder;
    return { etcd: { version, seed }, operations, events: await recorder.events(), watches };
  });
}

class Recorder {
  readonly operations: AnsweredOperation[] = [];
  readonly watches: AnsweredWatch[] = [];
  readonly #url: string;
  readonly #everything: GatewayWatch;
  #revision = 1;
  #compactRevision = 0;

  constructor(url: string, everything: GatewayWatch) {
    this.#url = url;
    this.#everything = everything;
  }

  async events(): Promise<RevisionEvents[]> {
    return await this.#everything.eventsUntil(this.#revision);
  }

  async run(operation: EtcdOperation): Promise<void> {
    // A compaction takes away the previous values of events that are still on their way.
    if (operation.kind === "compact") await this.events();
    const answer = await send(this.#url, operation);
    this.operations.push({ operation, answer });
    if ("error" in answer) return;
    this.#revision = answer.header.revision;
    if (operation.kind === "compact") this.#compactRevision = operation.revision;
  }

  /** Compacts at the next revision with such an event, and watches from before it, there and later. */
  async watchFrom(isWanted: (event: WatchEvent) => boolean): Promise<void> {
    const compacted = (await this.events()).find(
      ({ revision, events }) => revision > this.#compactRevision && events.some(isWanted),
    );
    assert(compacted !== undefined, "nothing to compact: take another seed");
    const { revision } = compacted;
    await this.run({ kind: "compact", revision, physical: true });
    const middle = Math.round((revision + this.#revision) / 2);
    const starts = [revision - 1, revision, middle, this.#revision + 1];
    const open = await Promise.all(
      starts.flatMap((start) =>
        WATCHES.map(async (options) => ({
          revision: start,
          options,
          watch: await GatewayWatch.open(this.#url, start, options),
        })),
      ),
    );
    await this.run({ kind: "put", key: "a", value: "last" });
    await this.run({ kind: "deleteRange", key: "a" });
    for (const { watch, ...asked } of open) {
      const isPutLast = asked.options.filters?.includes("NODELETE") === true;
      const answer = await watch.answerUntil(isPutLast ? this.#revision - 1 : this.#revision);
      this.watches.push({ ...asked, afterOperations: this.operations.length, answer });
    }
  }
}

async function send(url: string, operation: EtcdOperation): Promise<EtcdAnswer> {
  const { path, body } = toGateway(operation);
  const response = await fetch(`${url}${path}`, { method: "POST", body });
  const json = (await response.json()) as GatewayAnswer & { readonly result?: GatewayAnswer };
  return fromGateway(operation, json.result ?? json);
}

if (import.meta.main) writeRecorded(await record());
