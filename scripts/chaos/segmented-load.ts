import { join } from "node:path";
import { checkFile, HistoryFile, readBack, Workload } from "@quorate/cli/verify";
import type { Availability, Loss, WorkloadClient, WorkloadCounts } from "@quorate/cli/verify";
import { QuorateClient } from "@quorate/client/lib";
import type { Verdict } from "@quorate/checker";
import { EtcdWorkloadClient } from "./etcd-workload-client.ts";

export interface SegmentedLoadOptions {
  /** `host:port` of the current nodes. */
  readonly endpoints: () => readonly string[];
  /** The same for etcd's API. */
  readonly etcdEndpoints: () => readonly string[];
  readonly clients: number;
  readonly ratePerSecond: number;
  readonly seed: number;
  /** Receives one history file per segment. */
  readonly directory: string;
  readonly availability: Availability;
  /** Called when a segment has been checked. */
  readonly onChecked: (segment: CheckedSegment) => void;
}

/** A period of the run with its own keys, and the checker's verdict on its history. */
export interface CheckedSegment {
  readonly number: number;
  readonly path: string;
  readonly verdict: Verdict;
  readonly checkMs: number;
}

interface Segment {
  readonly number: number;
  readonly workload: Workload;
  readonly history: HistoryFile;
}

/** Long enough for faults to overlap, short enough for the checker to stay within bounds. */
const SEGMENT_MS = 60_000;
const OPERATION_TIMEOUT_MS = 3000;
const READ_BACK_TIMEOUT_MS = 20_000;
const FINAL_READ_TIMEOUT_MS = 120_000;
/** Large enough to cause snapshots and checkpoints. */
const VALUE_CHARACTERS = 100;

/**
 * A continuous load that moves to new keys every minute. Each minute's history is checked
 * separately, so a run can have any length.
 */
export class SegmentedLoad {
  /** The part of {@link counts} that went through etcd's API. */
  readonly etcdCounts: { operations: number; ok: number } = { operations: 0, ok: 0 };
  readonly #options: SegmentedLoadOptions;
  readonly #segments: Segment[] = [];
  readonly #checked: CheckedSegment[] = [];
  readonly #client: QuorateClient;
  #current: Segment;
  #timer: NodeJS.Timeout;
  #rotation: Promise<void> = Promise.resolve();

  /** Begins at once. */
  constructor(options: SegmentedLoadOptions) {
    this.#options = options;
    this.#client = new QuorateClient({
      endpoints: options.endpoints(),
      clientName: "chaos-reader",
      timeoutMs: OPERATION_TIMEOUT_MS,
    });
    // A client tracks membership changes only after its first request, and all members may be
    // replaced within a minute. So send one now.
    this.#client.get("first", { timeoutMs: Infinity }).catch(() => undefined);
    this.#current = this.#startSegment(1);
    this.#timer = setInterval(() => {
      this.#rotation = this.#rotation.then(() => this.#rotateSegment());
    }, SEGMENT_MS);
  }

  get counts(): WorkloadCounts {
    const sum = { operations: 0, ok: 0, failed: 0, unknown: 0 };
    for (const { workload } of this.#segments) {
      const { operations, ok, failed, unknown } = workload.counts;
      sum.operations += operations;
      sum.ok += ok;
      sum.failed += failed;
      sum.unknown += unknown;
    }
    return sum;
  }

  get checked(): readonly CheckedSegment[] {
    return this.#checked;
  }

  /** Ends the last segment too, and checks it. */
  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await this.#rotation;
    await this.#finishSegment(this.#current);
  }

  /** Reads the keys of all segments again. Returns the lost writes and the number of unreadable keys. */
  async finalReads(signal: AbortSignal): Promise<{ losses: Loss[]; unread: number }> {
    const losses: Loss[] = [];
    let unread = 0;
    for (const { workload } of this.#segments) {
      const read = await readBack({
        client: this.#client,
        keys: workload.usedKeys,
        acknowledged: workload.acknowledged,
        record: () => undefined,
        timeoutMs: FINAL_READ_TIMEOUT_MS,
        signal,
      });
      losses.push(...read.losses);
      unread += read.unread.length;
    }
    return { losses, unread };
  }

  async close(): Promise<void> {
    await this.#client.close();
  }

  async #rotateSegment(): Promise<void> {
    const before = this.#current;
    this.#current = this.#startSegment(before.number + 1);
    await this.#finishSegment(before);
  }

  #startSegment(number: number): Segment {
    const { endpoints, clients, ratePerSecond, seed, directory, availability } = this.#options;
    const path = join(directory, `history-${number}.ndjson`);
    const history = new HistoryFile(path, `chaos, seed ${seed}, minute ${number}`);
    const workload = new Workload({
      endpoints: endpoints(),
      clients,
      clientOf: (client) => this.#etcdClient(client),
      seed: seed + number,
      keyPrefix: `${number}/`,
      ratePerSecond,
      timeoutMs: OPERATION_TIMEOUT_MS,
      valueCharacters: VALUE_CHARACTERS,
      record: (operation) => history.append(operation),
      room: () => history.room(),
      onAcknowledged: (callMs, returnMs) => availability.acknowledged(callMs, returnMs),
    });
    const segment = { number, workload, history };
    this.#segments.push(segment);
    workload.start();
    return segment;
  }

  /** Every third client uses etcd's API, on the same keys as the others. */
  #etcdClient(number: number): WorkloadClient | null {
    if (number % 3 !== 0) return null;
    return new EtcdWorkloadClient({
      endpoints: this.#options.etcdEndpoints,
      number: number / 3,
      timeoutMs: OPERATION_TIMEOUT_MS,
      onCall: (isOk) => {
        this.etcdCounts.operations += 1;
        if (isOk) this.etcdCounts.ok += 1;
      },
    });
  }

  /** Reads the segment's keys back into its history, and then checks the file. */
  async #finishSegment({ number, workload, history }: Segment): Promise<void> {
    await workload.stop();
    await readBack({
      client: this.#client,
      keys: workload.usedKeys,
      acknowledged: workload.acknowledged,
      record: (operation) => history.append(operation),
      timeoutMs: READ_BACK_TIMEOUT_MS,
      signal: null,
    });
    await history.close();
    const startMs = performance.now();
    const verdict = await checkFile(history.path);
    const checkMs = performance.now() - startMs;
    const checked = { number, path: history.path, verdict, checkMs };
    this.#checked.push(checked);
    this.#options.onChecked(checked);
  }
}
