import assert from "node:assert/strict";
import type { NodeId, RaftMessage } from "@quorate/wire";
import { configurationOf } from "@quorate/wire";
import { SeededRandom } from "@quorate/wire/random";
import { SimProcess } from "../../../sim/src/machine/sim-process.ts";
import { SimScheduler } from "../../../sim/src/machine/sim-scheduler.ts";
import { encodeCommand } from "../../src/kv/commands/command-codec.ts";
import type { KvResult } from "../../src/kv/commands/kv-result.ts";
import { KvStateMachine } from "../../src/kv/kv-state-machine.ts";
import type { Storage } from "../../src/ports/storage.ts";
import type { Transport, TransportHandlers } from "../../src/ports/transport.ts";
import type { PersistBatch } from "../../src/raft/index.ts";
import { RAFT_DEFAULTS } from "../../src/raft/index.ts";
import type { DriverObserver, ProposalOutcome } from "../../src/driver/driver-outcomes.ts";
import { type CreateCore, RaftDriver } from "../../src/driver/raft-driver.ts";
import { SimSnapshotFiles, SimSnapshotStore } from "../../../sim/src/disk/sim-snapshot-store.ts";
import { advance } from "./advance.ts";

export const TICK_MS = 10;

/** A storage whose syncs end when the test says so. */
class HeldStorage implements Storage {
  readonly recovered: Storage["recovered"];
  readonly batches: PersistBatch[] = [];
  readonly #dones: (() => void)[] = [];
  readonly #log: string[];

  constructor(voters: readonly NodeId[], log: string[]) {
    this.recovered = {
      hardState: { currentTerm: 0, votedFor: null, commitIndex: 0 },
      entries: [],
      snapshot: {
        lastIncludedIndex: 0,
        lastIncludedTerm: 0,
        configuration: configurationOf({ voters }),
        configurationIndex: 0,
      },
      beforeFirst: { index: 0, term: 0 },
      voteFloor: null,
    };
    this.#log = log;
  }

  get inFlight(): number {
    return this.#dones.length;
  }

  persist(batch: PersistBatch, done: () => void): void {
    this.#log.push(`persist ${batch.entries.map(({ index }) => index).join(" ")}`);
    this.batches.push(batch);
    this.#dones.push(done);
  }

  readEntries(): void {
    assert.fail("these logs fit in memory");
  }

  /** Ends the sync in flight. */
  finish(): void {
    this.#dones.shift()?.();
  }

  sizeBytes(): number {
    return 0;
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}

class RecordingTransport implements Transport {
  readonly sent: { readonly to: NodeId; readonly message: RaftMessage }[] = [];
  handlers: TransportHandlers | null = null;
  readonly #log: string[];

  constructor(log: string[]) {
    this.#log = log;
  }

  start(handlers: TransportHandlers): void {
    this.handlers = handlers;
  }

  send(to: NodeId, message: RaftMessage): void {
    this.#log.push(`send ${message.type}`);
    this.sent.push({ to, message });
  }

  sendBulk(to: NodeId, message: RaftMessage): void {
    this.#log.push(`send ${message.type} in bulk`);
    this.sent.push({ to, message });
  }

  flush(): void {
    this.#log.push("flush");
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}

/** A single node, n1 by default, whose storage, transport and clock the test controls. */
export class Bench {
  readonly log: string[] = [];
  readonly scheduler: SimScheduler = new SimScheduler();
  readonly process: SimProcess = new SimProcess(this.scheduler, 1, () => {});
  readonly transport: RecordingTransport = new RecordingTransport(this.log);
  readonly storage: HeldStorage;
  readonly machine: KvStateMachine = new KvStateMachine();
  readonly driver: RaftDriver<KvResult>;

  firedTimers = 0;
  readonly observers: Pick<DriverObserver<KvResult>, "onStep" | "onPeerDown">[] = [];

  constructor(
    voters: readonly NodeId[],
    applyMaxBytes = RAFT_DEFAULTS.applyMaxBytes,
    {
      nodeId = "n1",
      createCore,
      onContradicted,
    }: {
      nodeId?: NodeId;
      createCore?: CreateCore | undefined;
      onContradicted?: (error: Error) => void;
    } = {},
  ) {
    this.storage = new HeldStorage(voters, this.log);
    this.driver = new RaftDriver({
      config: { ...RAFT_DEFAULTS, nodeId, applyMaxBytes },
      tickIntervalMs: TICK_MS,
      storage: this.storage,
      transport: this.transport,
      clock: {
        nowMs: () => this.process.nowMs(),
        soon: (fn) => this.process.soon(fn),
        after: (delayMs, fn) =>
          this.process.after(delayMs, () => {
            this.firedTimers += 1;
            fn();
          }),
      },
      ...(createCore === undefined ? {} : { createCore }),
      random: new SeededRandom(nodeId === "n1" ? "driver" : nodeId),
      stateMachine: this.machine,
      snapshots: new SimSnapshotStore({
        files: new SimSnapshotFiles(),
        current: () => this.storage.recovered.snapshot,
        later: (done) => this.process.soon(done),
      }),
      snapshotLogBytes: Number.MAX_SAFE_INTEGER,
      snapshotSendBytesPerSecond: Number.MAX_SAFE_INTEGER,
      ...(onContradicted === undefined ? {} : { onContradicted }),
      observer: {
        onStep: (...views) => {
          for (const one of this.observers) one.onStep?.(...views);
        },
        onPeerDown: (...peer) => {
          for (const one of this.observers) one.onPeerDown?.(...peer);
        },
        onApplied: (entry) => this.log.push(`apply ${entry.index}`),
      },
    });
    this.driver.start();
  }

  runFor(forMs: number): void {
    advance(this.scheduler, forMs * 1000);
  }

  /** Runs until a batch is in flight. */
  runToPersist(): void {
    for (let turns = 0; this.storage.inFlight === 0; turns++) {
      assert.ok(turns < 1000, "nothing is persisted");
      this.runFor(1);
    }
  }

  receive(from: NodeId, message: RaftMessage): void {
    this.transport.handlers?.onMessage(from, message);
    this.transport.handlers?.onBatchEnd();
  }

  /** Makes this node the leader of a cluster of one. */
  leadAlone(): void {
    this.runToPersist();
    this.storage.finish();
    this.runToPersist();
    this.storage.finish();
    this.runFor(1);
    assert.equal(this.driver.view().role, "leader");
  }

  put(value: string): ProposalOutcome<KvResult>[] {
    const outcomes: ProposalOutcome<KvResult>[] = [];
    const command = { kind: "put", key: Buffer.from("k"), value: Buffer.from(value) } as const;
    this.driver.propose(encodeCommand(command), (outcome) => outcomes.push(outcome));
    return outcomes;
  }
}
