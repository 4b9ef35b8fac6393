import { hasFreeBytes } from "../../budget/cgroup-memory.ts";
import {
  BATCH_NUMBER,
  type CallPlace,
  DECODING,
  IDLE,
  IDLE_STEP_MS,
  IMPORTING,
  type LastWords,
  LOADED_KIB,
  type MemoryLimits,
  POSITION,
  STEP,
  TIMEOUT_MS,
  TRIP,
} from "../messages/process-messages.ts";

const MIB = 2 ** 20;
const IMPORT_TIMEOUT_MS = 60_000;
/** A longer time between two checks is a pause of the whole process, and not charged to a handler. */
export const CHECK_MAX_MS = 200;
/** A handler can take this much between two checks, and a full container may be killed as a whole. */
const FREE_MIN_BYTES = 64 * MIB;
/** Any process grows by this much with garbage. That ends it only if less than its growth is left. */
const GARBAGE_BYTES = 32 * MIB;

/** Decides when the handlers' thread has taken too much time or memory. */
export class ThreadWatch {
  /** How long the thread has been at its current step, without long waits for the node. */
  stalledMs = 0;
  readonly #progress: Int32Array;
  readonly #limits: MemoryLimits;
  #step = 0;
  #trip = 0;

  constructor(progress: Int32Array, limits: MemoryLimits) {
    this.#progress = progress;
    this.#limits = limits;
  }

  get place(): CallPlace {
    return { batchNumber: this.#read(BATCH_NUMBER), position: this.#read(POSITION) };
  }

  /** Returns null if the process may go on. */
  check(elapsedMs: number, residentBytes: number): LastWords | null {
    // The thread writes its step first, so an unchanged one means that this place is still current.
    const { place } = this;
    const step = this.#read(STEP);
    const chargedMs = this.#charge(elapsedMs);
    this.stalledMs = step === this.#step ? this.stalledMs + chargedMs : 0;
    this.#step = step;
    const lateness = this.#describeLateness(place.position);
    if (lateness !== null) return { kind: "lastWords", ...place, reason: lateness };
    const excess = this.#describeExcess(residentBytes);
    if (excess === null) return null;
    // Earlier calls may have taken that memory, so only a second try in a new process can tell.
    return { kind: "lastWords", ...place, position: IDLE, reason: excess };
  }

  /**
   * A wait for keys that outlasts a check is the node's delay, and is free from then on. Short waits
   * count, or a handler that reads without end would hardly be charged.
   */
  #charge(elapsedMs: number): number {
    const trip = this.#read(TRIP);
    const isStillWaiting = trip % 2 !== 0 && trip === this.#trip;
    this.#trip = trip;
    return isStillWaiting ? 0 : Math.min(elapsedMs, CHECK_MAX_MS);
  }

  #describeLateness(position: number): string | null {
    const { stalledMs } = this;
    const timeoutMs = this.#read(TIMEOUT_MS);
    switch (position) {
      case DECODING:
        return null;
      case IMPORTING:
        return stalledMs < IMPORT_TIMEOUT_MS ? null : "its module did not finish loading";
      case IDLE:
        return stalledMs < 2 * IDLE_STEP_MS + (timeoutMs > 0 ? timeoutMs : IMPORT_TIMEOUT_MS)
          ? null
          : "a timer or promise of the module did not end";
      default:
        return stalledMs < timeoutMs
          ? null
          : `it did not end within ${timeoutMs} ms (the nodes' setting handler-timeout-ms)`;
    }
  }

  /** The heap's limit does not cover buffers, and notices a growing array too late. */
  #describeExcess(residentBytes: number): string | null {
    const loadedBytes = 1024 * this.#read(LOADED_KIB);
    const grownBytes = loadedBytes === 0 ? 0 : residentBytes - loadedBytes;
    const { growthMaxBytes, cgroups } = this.#limits;
    if (grownBytes > growthMaxBytes) {
      return `its process grew by more than ${Math.floor(growthMaxBytes / MIB)} MiB of memory`;
    }
    const neededBytes = grownBytes > GARBAGE_BYTES ? FREE_MIN_BYTES : grownBytes;
    if (grownBytes <= 0 || hasFreeBytes(cgroups, neededBytes)) return null;
    return `its process grew by ${Math.floor(grownBytes / MIB)} MiB, and the node's memory limit was nearly reached`;
  }

  #read(counter: number): number {
    return Atomics.load(this.#progress, counter);
  }
}
