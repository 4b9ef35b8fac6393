import type { ClientReply, GetRequest, RangeRequest } from "@quorate/wire";
import { hasFeature } from "../kv/features.ts";
import { isKeySize } from "../kv/commands/kv-command.ts";
import type { KvStateMachine } from "../kv/kv-state-machine.ts";
import type { Clock } from "../ports/clock.ts";
import type { ReadOutcome } from "../driver/driver-outcomes.ts";
import type { RaftDriver } from "../driver/raft-driver.ts";
import { UNKNOWN_AGE_MS } from "./read-freshness.ts";
import type { Refusal } from "./refusal.ts";
import { keySizeRefusal } from "./refusal.ts";
import { RevisionWaits } from "./revision-waits.ts";

export interface ReadRequestsOptions {
  readonly driver: Pick<RaftDriver<unknown>, "readIndex" | "leaseRead" | "lastApplied">;
  readonly store: Pick<KvStateMachine, "read" | "readRange" | "revision" | "level">;
  readonly clock: Clock;
  /** How old this node's state may be at most, in ms. */
  readonly ageMs: () => number;
  /**
   * Why a state of unknown age tells less of a key (null: of any) than this node may know soon; null: it
   * does not.
   */
  readonly missingWrite: (key: Uint8Array | null, isFound: boolean) => string | null;
}

type ReadRequest = GetRequest | RangeRequest;

type Done = (answer: ClientReply | Refusal) => void;

/** Calls `answer` once, now or when there is room for what may be a large answer. */
export type WhenRoom = (answer: () => void) => void;

const AT_ONCE: WhenRoom = (answer) => answer();

/** How long a read waits for a revision that this node has not applied. */
const PATIENCE_MS = 1000;

/** Answers reads: linearizable ones, and those of whatever this node has. */
export class ReadRequests {
  readonly #options: ReadRequestsOptions;
  readonly #waits: RevisionWaits;
  /** Linearizable reads of this turn of the loop. */
  #asked: ((outcome: ReadOutcome) => void)[] = [];

  constructor(options: ReadRequestsOptions) {
    this.#options = options;
    this.#waits = new RevisionWaits(options.clock);
  }

  /**
   * Calls `done` once, now or later. The store is read when there is room for the answer, not before:
   * what was linearizable then still is, since the state only moves on.
   */
  read(request: ReadRequest, done: Done, whenRoom: WhenRoom = AT_ONCE): void {
    const { driver } = this.#options;
    const read = (): void => whenRoom(() => done(this.#read(request, 0)));
    if (!isKeySize(request.key.length)) {
      done(keySizeRefusal(request.key));
    } else if (request.consistency === "stale") {
      this.#atRevision(request, done, () => whenRoom(() => done(this.#readStale(request))));
    } else if (driver.leaseRead() !== null) {
      // The lease is judged in this turn and holds for nothing that waits for a revision.
      const isThere = request.minRevision <= this.#options.store.revision;
      if (isThere) read();
      else this.#readLinearizable(request, done, read);
    } else {
      this.#readLinearizable(request, done, read);
    }
  }

  /** Calls `read` once the store has all that was acknowledged until now, or `done` where it never does. */
  whenFresh(done: Done, read: () => void, whenRoom: WhenRoom = AT_ONCE): void {
    this.#readLinearizable({ minRevision: 0 }, done, () => whenRoom(read));
  }

  /** Entries were applied. */
  applied(): void {
    this.#waits.reached(this.#options.store.revision);
  }

  #readLinearizable(request: Pick<ReadRequest, "minRevision">, done: Done, read: () => void): void {
    this.#confirm((outcome) => {
      if (outcome.kind === "ready") this.#atRevision(request, done, read);
      else done(outcome);
    });
  }

  /**
   * All linearizable reads of a turn share one read index. Each was asked for before the driver is, so
   * the index covers every write that was acknowledged before it (Diss. §6.4); a read of a later turn
   * never joins an earlier one's round.
   */
  #confirm(done: (outcome: ReadOutcome) => void): void {
    const { driver, clock } = this.#options;
    this.#asked.push(done);
    if (this.#asked.length > 1) return;
    clock.soon(() => {
      const asked = this.#asked;
      this.#asked = [];
      driver.readIndex((outcome) => {
        for (const one of asked) one(outcome);
      });
    });
  }

  /** What was linearizable before the wait still is after it: the state has only moved on. */
  #atRevision(
    { minRevision }: Pick<ReadRequest, "minRevision">,
    done: Done,
    read: () => void,
  ): void {
    const { store } = this.#options;
    if (minRevision <= store.revision) {
      read();
      return;
    }
    this.#waits.add(minRevision, PATIENCE_MS, (isReached) => {
      const message = `this node is at revision ${store.revision}, not yet at ${minRevision}`;
      if (isReached) read();
      else done({ code: "behind", message });
    });
  }

  #readStale(request: ReadRequest): ClientReply | Refusal {
    const ageMs = this.#options.ageMs();
    const { maxStalenessMs } = request;
    if (maxStalenessMs === null || ageMs <= maxStalenessMs) {
      const reply = this.#read(request, ageMs);
      const missing = ageMs === UNKNOWN_AGE_MS ? this.#missingFrom(reply, request) : null;
      if (missing === null) return reply;
      return {
        code: "behind",
        message: `this node cannot tell yet: ${missing}`,
      };
    }
    const age = ageMs === UNKNOWN_AGE_MS ? "of unknown age" : `up to ${ageMs} ms old`;
    const message = `this node's state is ${age}, and ${maxStalenessMs} ms were asked for`;
    return { code: "tooStale", message };
  }

  #missingFrom(reply: ClientReply | Refusal, { key }: ReadRequest): string | null {
    const { missingWrite } = this.#options;
    if (!("type" in reply)) return null;
    return reply.type === "GetReply"
      ? missingWrite(key, reply.found !== null)
      : missingWrite(null, false);
  }

  #read(request: ReadRequest, ageMs: number): ClientReply | Refusal {
    const { store, driver } = this.#options;
    const { requestId, key } = request;
    const { revision } = store;
    if (request.type === "Get") {
      const appliedIndex = driver.lastApplied;
      return { type: "GetReply", requestId, found: store.read(key), revision, appliedIndex, ageMs };
    }
    if (!hasFeature(store, "mvcc")) return { code: "notUpgraded" };
    const part = store.readRange(request);
    return "code" in part ? part : { type: "RangeReply", requestId, revision, ...part, ageMs };
  }
}
