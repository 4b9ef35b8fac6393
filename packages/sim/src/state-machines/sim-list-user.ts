import { RequestError } from "@quorate/client/lib";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import { resultOrError, type SimProgram } from "../clients/sim-program.ts";
import type { KeyChecker } from "./key-checker.ts";
import { drawRead, drawSteps, type KeyReport, READ_ALL } from "./key-steps.ts";
import type { ListChecker } from "./list-checker.ts";
import { type Append, FATAL, HASTY, HASTY_MS, type ListEnd } from "./list-module.ts";
import { KILLED_REASON } from "./sim-handler-processes.ts";

const PAUSE_MEAN_MS = 80;
const FATAL_PAUSE_MEAN_MS = 1000;

/** A program that sends bursts of commands, and queries beside them. */
export class SimListUser {
  readonly successCounts = { commands: 0, queries: 0 };
  readonly #program: SimProgram;
  readonly #checker: ListChecker;
  readonly #keys: KeyChecker;
  #sentCount = 0;
  #isActive = true;

  constructor(
    program: SimProgram,
    checker: ListChecker,
    keys: KeyChecker,
    drawPaddingBytes: () => number,
  ) {
    this.#program = program;
    this.#checker = checker;
    this.#keys = keys;
    const append = (mark = ""): Promise<void> =>
      this.#append({
        id: `${program.name}-${mark}${++this.#sentCount}`,
        paddingBytes: drawPaddingBytes(),
        steps: mark === HASTY ? [READ_ALL] : drawSteps(program.random),
      });
    const burst = (): Promise<unknown> =>
      Promise.all(Array.from({ length: program.random.pick([1, 2, 5]) }, () => append()));
    // If its session gives it up just before its outcome, the leader must propose that again.
    this.#repeat(() => (program.random.chance(0.25) ? append(HASTY) : burst()));
    this.#repeat(() => this.#query());
    if (program.random.chance(0.4)) this.#repeat(() => this.#sendFatalCall());
  }

  stop(): void {
    this.#isActive = false;
  }

  #repeat(step: () => Promise<unknown>): void {
    const program = this.#program;
    program.run(async () => {
      while (this.#isActive) {
        await step();
        await program.sleep(program.random.exponential(PAUSE_MEAN_MS));
      }
    });
  }

  async #append(input: Append): Promise<void> {
    const { client, name, world, random } = this.#program;
    const timeoutsMs = input.id.includes(HASTY)
      ? [HASTY_MS]
      : [random.below(30) + 1, 200, 5000, 5000];
    const options = { timeoutMs: random.pick(timeoutsMs) };
    const result = await resultOrError(client.application().apply("append", input, options));
    const isError = result instanceof RequestError;
    world.trace.record("command", name, `${input.id}: ${isError ? result.code : "done"}`);
    checkNotBlamed(result);
    if (!isError) {
      this.#checker.checkAcknowledged(input.id, result as ListEnd);
      this.successCounts.commands += 1;
      world.coverage.add("effectsAcknowledged");
    } else if (result.outcome === "notApplied") this.#checker.notAppliedIds.add(input.id);
    // This write tells the session that the command was given up, and may overtake its outcome.
    else await resultOrError(client.delete("nothing"));
  }

  async #sendFatalCall(): Promise<void> {
    const { client, random, world } = this.#program;
    await this.#program.sleep(random.exponential(FATAL_PAUSE_MEAN_MS));
    const list = client.application();
    const result = await resultOrError(random.chance(0.5) ? list.apply(FATAL) : list.query(FATAL));
    requireInvariant(
      result instanceof RequestError,
      "Honest Outcomes",
      () => "a call that ended its process has succeeded",
    );
    if (isBlamed(result)) world.coverage.add("fatalCallsFailed");
  }

  async #query(): Promise<void> {
    const { client, random } = this.#program;
    const consistency = random.pick(["linearizable", "stale"] as const);
    const minLength = consistency === "stale" ? 0 : this.#checker.seenLength;
    const minRevision = consistency === "stale" ? 0 : this.#keys.seenRevision;
    const steps = [drawRead(random), drawRead(random)];
    const result = await resultOrError(client.application().query("end", steps, { consistency }));
    checkNotBlamed(result);
    if (result instanceof RequestError) return;
    this.#checker.checkAnswer(result as ListEnd, minLength);
    this.#keys.checkQuery(result as KeyReport, minRevision);
    this.successCounts.queries += 1;
  }
}

function isBlamed(result: unknown): boolean {
  return (
    result instanceof RequestError &&
    result.reason === "handlerFailed" &&
    result.message.includes(KILLED_REASON)
  );
}

function checkNotBlamed(result: unknown): void {
  requireInvariant(
    !isBlamed(result),
    "Honest Outcomes",
    () => `a call that killed no process was blamed: ${String(result)}`,
  );
}
