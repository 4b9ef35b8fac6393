import { type StateMachineCode, TIMER_AUTHOR_NAME, unpackData } from "@quorate/wire";
import { splitRecords } from "../../kv/encoding/records.ts";
import type { CallKind } from "../../kv/machine/encoded-state.ts";
import type { BatchResult, CallBatch } from "../messages/call-batch.ts";
import { applyEffects, LEAN, type LeanRoot } from "../object-state/effects.ts";
import { TimerIndex } from "../timers/timer-index.ts";
import { MissingCommands } from "../timers/timer-views.ts";
import { type Call, CallRunner, type RunnerParts } from "./call-runner.ts";
import { KeyView } from "./key-view.ts";
import { LookAhead } from "./look-ahead.ts";
import { NewFields } from "./new-fields.ts";

/** A batch ends once its results reach this size, so that backpressure can act between batches. */
const RESULTS_MAX_BYTES = 256 * 1024;

/**
 * Called before each call. It ends the batch, or else the looking ahead, by returning false.
 * @param isDry Whether the call runs only to show which keys it needs.
 */
type MayRun = (position: number, isDry: boolean) => boolean;

/**
 * Runs batches of a module's handlers on decoded copies of the state. It does no I/O, so a handlers'
 * process, the simulator and `testStateMachine` all use it.
 */
export class BatchRunner {
  readonly #parts: RunnerParts;
  readonly #copies: Record<CallKind, LeanRoot | null> = { command: null, query: null };
  readonly #lookAhead: LookAhead;
  readonly #missingCommands: MissingCommands;
  readonly #handlerTimeMs: () => number;

  /**
   * @param handlerTimeMs A clock that stands still while a handler waits for keys. Without one, every
   * handler counts as quick.
   */
  constructor(code: StateMachineCode, handlerTimeMs: () => number = () => 0) {
    this.#handlerTimeMs = handlerTimeMs;
    this.#parts = {
      code,
      keys: new KeyView(),
      timerIndex: new TimerIndex(),
      newFields: new NewFields(code.initialState),
      reserve: { usedBytes: 0 },
    };
    this.#lookAhead = new LookAhead(this.#parts.keys, handlerTimeMs);
    this.#missingCommands = new MissingCommands((name) => code.commandNames.has(name));
  }

  get draft(): LeanRoot | null {
    return this.#copies.command;
  }

  run(batch: CallBatch, mayRun: MayRun = () => true): BatchResult {
    const { kind, image, effects, commands, timersAtMs, readKeys = () => null } = batch;
    const { keys, timerIndex } = this.#parts;
    const root = this.#updateCopy(batch);
    if (root === null) return { kind: "stateLost" };
    if (timersAtMs !== undefined) timerIndex.prepare(root);
    keys.beginBatch(commands?.draft, readKeys);

    const runner = new CallRunner(this.#parts, root, batch);
    const results = this.#runCalls(runner, batch, mayRun);
    const { failures, refusals } = runner;
    if (kind === "query") return { kind: "ran", results, failures };

    const changedBytes = (image?.length ?? 0) + effects.length;
    const missingCommands = this.#missingCommands.find(root, changedBytes);
    if (timersAtMs === undefined) return { kind: "ran", results, failures, missingCommands };
    const timers = timerIndex.list(root, timersAtMs);
    return { kind: "ran", results, failures, missingCommands, refusals, timers };
  }

  /** Applies the changes that were made elsewhere. Null if there is no copy to apply them to. */
  #updateCopy({ kind, image, effects, commands }: CallBatch): LeanRoot | null {
    const { reserve, timerIndex } = this.#parts;
    if (image !== null) {
      // Let the old copy be collected while the new one is built.
      this.#copies[kind] = null;
      this.#copies[kind] = unpackData(image, LEAN) as LeanRoot;
    }
    const root = this.#copies[kind];
    if (root === null) return null;
    applyEffects(root, splitRecords(effects));
    // The reserve starts anew once the state has room, or another leader has changed it.
    const isFull = commands !== undefined && commands.room.kind !== "free";
    if (!isFull || effects.length > 0) reserve.usedBytes = 0;
    if (kind === "command" && (image !== null || effects.length > 0)) timerIndex.invalidate();
    return root;
  }

  #runCalls(runner: CallRunner, batch: CallBatch, mayRun: MayRun): Uint8Array[] {
    const { keys } = this.#parts;
    const calls = callsOf(batch);
    const results: Uint8Array[] = [];
    const mayRunDry = ({ position }: Call): boolean => mayRun(position, true);
    let sizeBytes = 0;
    this.#lookAhead.beginBatch();
    for (const call of calls) {
      if (sizeBytes >= RESULTS_MAX_BYTES || !mayRun(call.position, false)) break;
      const tripsBefore = keys.tripCount;
      const beganMs = this.#handlerTimeMs();
      const result = runner.run(call);
      results.push(result);
      sizeBytes += result.length;
      const hasMadeTrip = keys.tripCount > tripsBefore;
      this.#lookAhead.noteRun(call, this.#handlerTimeMs() - beganMs, hasMadeTrip);
      // If this call lacked a key, the later ones probably lack theirs too.
      if (hasMadeTrip) this.#lookAhead.fetchKeys(calls, call.position + 1, runner, mayRunDry);
    }
    return results;
  }
}

function callsOf({ calls, commands, users }: CallBatch): Call[] {
  return calls.map((bytes, position) => {
    const timer = commands?.timers?.[position] ?? null;
    const user = timer === null ? (users?.[position] ?? null) : TIMER_AUTHOR_NAME;
    return { position, bytes, timer, user };
  });
}
