import { readCallName } from "@quorate/wire";
import { NO_EFFECTS } from "../../handlers/effects.ts";
import type { Batch, BatchResult, CallKind } from "../../handlers/handler-runner.ts";
import { decodeOutcome } from "../../handlers/outcome.ts";
import type { StateJournal } from "../../handlers/state-journal.ts";
import type { Timer } from "../../ports/clock.ts";
import type { ServiceDependencies } from "../member-parts.ts";

/** Effects are cheaper to apply in batches, and an election takes about this long. */
const CATCH_UP_MS = 50;
const PAUSE_AFTER_FAILURE_MS = 30_000;

/**
 * The decoded state in one of the handlers' threads. It follows the committed state in the
 * background, so that a call seldom waits for a load. Running commands makes it a draft, which is
 * ahead of the committed state.
 */
export class StateCopy {
  readonly #node: ServiceDependencies;
  readonly #kind: CallKind;
  readonly #onIdle: () => void;
  #timer: Timer | null = null;
  #failedAtMs = -Infinity;
  #isBusy = false;
  #isDraft = false;
  #isStopped = false;

  /** @param onIdle Called whenever the thread has finished a batch. */
  constructor(node: ServiceDependencies, kind: CallKind, onIdle: () => void) {
    this.#node = node;
    this.#kind = kind;
    this.#onIdle = onIdle;
  }

  get isBusy(): boolean {
    return this.#isBusy;
  }

  /** Runs handlers on the current state, and logs those that fail. The copy must not be busy. */
  run(work: Pick<Batch, "calls" | "commands">, done: (result: BatchResult) => void): void {
    const { store, clock, config } = this.#node;
    const [kind, timeoutMs] = [this.#kind, config.handlerTimeoutMs];
    const update = this.#isDraft ? undefined : this.#journal?.takeUpdate(kind);
    this.#isDraft = work.commands !== undefined;
    this.#isBusy = true;
    const batch = { kind, image: null, effects: NO_EFFECTS, ...update, ...work, timeoutMs };
    // An embedded node catches the exceptions of its clock's callbacks, but not those of a thread's.
    store.machine?.runner?.run(batch, (result) =>
      clock.soon(() => {
        this.#isBusy = false;
        this.#settle(work.calls, result);
        done(result);
        this.#onIdle();
        this.catchUpSoon();
      }),
    );
  }

  /** @param isCommitted Whether all outcomes of the finished batches have taken effect. */
  endDraft(isCommitted: boolean): void {
    if (this.#isDraft && (!isCommitted || this.#isBusy)) this.#journal?.forget(this.#kind);
    this.#isDraft = false;
    this.catchUpSoon();
  }

  catchUpSoon(): void {
    if (this.#timer !== null || !this.#shouldCatchUp) return;
    const { clock } = this.#node;
    const pauseMs = this.#failedAtMs + PAUSE_AFTER_FAILURE_MS - clock.nowMs();
    this.#timer = clock.after(Math.max(CATCH_UP_MS, pauseMs), () => {
      this.#timer = null;
      if (this.#shouldCatchUp) this.run({ calls: [] }, () => undefined);
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  get #journal(): StateJournal | null {
    return this.#node.store.machine?.journal ?? null;
  }

  get #shouldCatchUp(): boolean {
    if (this.#isBusy || this.#isDraft || this.#isStopped) return false;
    return this.#journal?.hasUpdate(this.#kind) === true;
  }

  #settle(calls: readonly Uint8Array[], result: BatchResult): void {
    const { log, clock } = this.#node;
    const kind = this.#kind;
    const warn = (name: string, cause: string): void =>
      log.warn({ code: "handler" }, `the ${kind} ${name} failed: ${cause}`);
    if (result.kind === "ran") {
      for (const { name, stack } of result.failures) warn(name, stack);
      if (kind === "query") return;
      for (const outcome of result.results) {
        this.#journal?.skip(kind, decodeOutcome(outcome).effects);
      }
      return;
    }
    this.#journal?.forget(kind);
    if (result.kind === "stateLost") return;
    const call = calls[result.position];
    if (call !== undefined) return warn(readCallName(call), result.reason);
    this.#failedAtMs = clock.nowMs();
    const text = `the state machine's state could not be loaded for the next ${kind}: ${result.reason}`;
    log.warn({ code: "application" }, text);
  }
}
