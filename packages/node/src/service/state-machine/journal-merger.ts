import type { KeyCosts, Room } from "../../handlers/messages/call-batch.ts";
import type { StateJournal } from "../../kv/machine/state-journal.ts";
import {
  freeQuotaBytes,
  isSizeUnknown,
  quotaOf,
  stateFactorOf,
  stateLimitBytes,
  stateRoomBytes,
} from "../../kv/state/store-limits.ts";
import type { Timer } from "../../ports/clock.ts";
import { type Dependencies, OverwhelmedFollowerExit } from "./overwhelmed-follower-exit.ts";
import type { StateMachineParts } from "./state-machine-parts.ts";

/** Fewer effects are not worth starting a thread, unless the quota is near. */
const EFFECTS_MIN_BYTES = 4 * 1024 * 1024;
const BACKLOG_MIN_BYTES = 256 * 1024;
/** How far a burst may pass the state's limit, so that commands near it need not wait for a merge. */
const OVERSHOOT_SHARE = 1 / 4;
/** For each MiB of the image, which takes a few percent of that time to merge. */
const UNMERGED_MAX_MS = 10_000;
/** The reserve for commands with `allowWhenFull`, as a share of the state's limit. */
const RESERVE_SHARE = 1 / 16;
/** In a full store, values may still grow by this much, until it is this share beyond its quota. */
const LENGTHENING_BYTES = 16;
const LENGTHENING_SHARE = 1 / 32;
/** More than the two margins by which a full state can grow before a merge shows it. */
const FAR_OVERGROWN_MARGINS = 3;
/** Near the limit a merge is always due, so one is followed by this multiple of its duration. */
const REST_FACTOR = 4;
const REST_MIN_MS = 250;
/** This many failed merges in a row are no passing shortage. */
const LASTING_FAILURES = 3;

/**
 * Merges a journal's effects into its image once they are as large, so that memory stays in
 * proportion to the state. Only an image shows the state's size, so it also does so whenever the
 * effects may have used half of the room, so that warnings come before refusals, and after a
 * while, since a small effect can remove everything.
 */
export class JournalMerger {
  readonly #node: Dependencies;
  readonly #parts: StateMachineParts;
  readonly #exit: OverwhelmedFollowerExit;
  #upToDateAtMs: number;
  /** The current journal, and where the log ended when it was loaded. */
  #loaded: { readonly journal: StateJournal; readonly logIndex: number } | null = null;
  /** The least that the image and the keys have taken since the state was last found full. */
  #smallestFullBytes = Infinity;
  #restEndsAtMs = 0;
  #isBusy = false;
  #failuresInARow = 0;
  #isStopped = false;
  #pause: Timer | null = null;

  constructor(node: Dependencies, parts: StateMachineParts) {
    this.#node = node;
    this.#parts = parts;
    this.#exit = new OverwhelmedFollowerExit(node, parts.activity, () => this.#isOverwhelmed());
    this.#upToDateAtMs = node.clock.nowMs();
  }

  get room(): Room {
    if (!this.#isFull) return { kind: "free" };
    const reserveBytes = Math.floor(this.#limitBytes * RESERVE_SHARE);
    // Objects that only seem removed refill the reserve, so such a state can keep growing.
    if (this.#grownBytes > FAR_OVERGROWN_MARGINS * this.#marginBytes(this.#smallestFullBytes)) {
      return { kind: "farOvergrown", reserveBytes };
    }
    // The reserve cannot explain that much growth.
    if (this.#grownBytes > 2 * reserveBytes) return { kind: "overgrown", reserveBytes };
    return { kind: "full", reserveBytes };
  }

  get keyCosts(): KeyCosts {
    const { store, config } = this.#node;
    const quota = quotaOf(store, config.storeLimits);
    const excessBytes = -freeQuotaBytes(store, config.storeLimits);
    return {
      keys: { payloadBytes: store.payloadBytes, keyCount: store.keyCount },
      quota,
      stateFactor: stateFactorOf(quota),
      excusedBytesPerKey: excessBytes < LENGTHENING_SHARE * quota.maxBytes ? LENGTHENING_BYTES : 0,
    };
  }

  /** Whether commands must wait, because their effects outpace merging, or it must first show the size. */
  get isBehind(): boolean {
    const { journal } = this.#parts.machine;
    if (this.#isSizeUnknown) return true;
    if (journal === null || !this.#isBusy) return false;
    return journal.effectsBytes > this.#backlogMaxBytes(journal.imageBytes);
  }

  check(): void {
    const { clock } = this.#node;
    const { journal } = this.#parts.machine;
    if (journal === null || this.#isStopped) return;
    const mustMeasure = this.#mustMeasure(journal);
    this.#noteIfFull(journal.effectsBytes);
    if (this.#isBusy) return;
    const nowMs = clock.nowMs();
    if (journal.effectsBytes === 0) this.#upToDateAtMs = nowMs;
    const costBytes = Math.max(EFFECTS_MIN_BYTES, journal.imageBytes);
    const isOld = nowMs - this.#upToDateAtMs > (UNMERGED_MAX_MS * costBytes) / 2 ** 20;
    const thresholdBytes = Math.min(costBytes, Math.max(0, this.#roomBytes / 2));
    if (!isOld && journal.effectsBytes <= thresholdBytes) return;
    // A rest ends early rather than make commands wait.
    const isUrgent =
      mustMeasure || journal.effectsBytes > this.#backlogMaxBytes(journal.imageBytes) / 2;
    if (nowMs < this.#restEndsAtMs && !isUrgent && !isOld) return;
    this.#isBusy = true;
    const { end } = journal;
    const wasFull = this.#isFull;
    this.#parts.processes.sideJobs.merge(journal.state, (image) => {
      if (this.#isStopped) return;
      const restMs = Math.max(REST_MIN_MS, REST_FACTOR * (clock.nowMs() - nowMs));
      this.#restEndsAtMs = clock.nowMs() + restMs;
      journal.isMeasured ||= mustMeasure;
      this.#noteMerge(Error.isError(image) ? image : null);
      if (!Error.isError(image)) {
        journal.replaceImage(image, end);
        this.#upToDateAtMs = nowMs;
        // The commands that ran before the state was found full were not checked for growth.
        const sizeBytes = this.#usedBytes + (wasFull ? 0 : journal.effectsBytes);
        this.#smallestFullBytes = this.#isFull
          ? Math.min(this.#smallestFullBytes, sizeBytes)
          : Infinity;
      }
      this.#pause = clock.after(this.#failuresInARow > 0 ? restMs : 0, () => {
        this.#isBusy = false;
        this.check();
      });
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#pause?.cancel();
    this.#exit.stop();
  }

  /** Without a merge the size is unknown, so a failed one counts as a full state. */
  get #isFull(): boolean {
    return this.#failuresInARow > 0 || this.#roomBytes <= 0;
  }

  get #isSizeUnknown(): boolean {
    return isSizeUnknown(this.#node.store, this.#node.config.storeLimits);
  }

  /** Whether the log has been replayed, and only a merge can show if the state is full. */
  #mustMeasure(journal: StateJournal): boolean {
    const { live, lastApplied } = this.#node.driver;
    if (this.#loaded?.journal !== journal) this.#loaded = { journal, logIndex: live.lastLogIndex };
    if (lastApplied < Math.min(this.#loaded.logIndex, live.lastLogIndex)) return false;
    journal.isMeasured = !this.#isSizeUnknown;
    return !journal.isMeasured;
  }

  /** Keys can grow a lot before the next merge ends, so growth counts from now. */
  #noteIfFull(effectsBytes: number): void {
    if (this.#roomBytes > 0 || this.#smallestFullBytes < Infinity) return;
    this.#smallestFullBytes = this.#usedBytes + effectsBytes;
  }

  /** Whether merges keep failing, and far more effects wait for one than a failing leader would log. */
  #isOverwhelmed(): boolean {
    const { journal } = this.#parts.machine;
    if (journal === null || this.#failuresInARow < LASTING_FAILURES) return false;
    return journal.effectsBytes > 2 * this.#backlogMaxBytes(journal.imageBytes);
  }

  #noteMerge(error: Error | null): void {
    const { log } = this.#node;
    this.#failuresInARow = error === null ? 0 : this.#failuresInARow + 1;
    if (error !== null) this.#exit.check();
    const failure = error === null ? null : `it cannot merge changes: ${error.message}`;
    if (!this.#parts.activity.noteAttempt("merge", failure)) return;
    const text =
      "the state machine's state cannot be merged, and must not grow until a retry succeeds: if memory is short, raise the node's memory limit";
    log.warn({ err: error, code: "application" }, text);
  }

  #backlogMaxBytes(imageBytes: number): number {
    const marginBytes = this.#marginBytes(imageBytes);
    // A full state's backlog is limited too, because it can grow by objects that only seem removed.
    const roomBytes = Math.max(this.#roomBytes, -marginBytes / 2);
    return Math.min(2 * Math.max(EFFECTS_MIN_BYTES, imageBytes), roomBytes) + marginBytes;
  }

  #marginBytes(imageBytes: number): number {
    return Math.max(BACKLOG_MIN_BYTES, OVERSHOOT_SHARE * Math.max(this.#limitBytes, imageBytes));
  }

  /** By how much the state and the keys have grown while they were full. */
  get #grownBytes(): number {
    return this.#usedBytes - this.#smallestFullBytes;
  }

  /** The image and the keys, in the state's measure. */
  get #usedBytes(): number {
    return this.#limitBytes - this.#roomBytes;
  }

  get #limitBytes(): number {
    return stateLimitBytes(this.#node.config.storeLimits);
  }

  get #roomBytes(): number {
    const { store, config } = this.#node;
    return stateRoomBytes(store, config.storeLimits);
  }
}
