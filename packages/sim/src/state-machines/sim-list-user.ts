import { RequestError } from "@quorate/client/lib";
import { resultOrError, type SimProgram } from "../clients/sim-program.ts";
import type { ListChecker } from "./list-checker.ts";
import type { Append, ListEnd } from "./list-module.ts";

const PAUSE_MEAN_MS = 80;

/** A program that sends bursts of commands, and queries beside them. */
export class SimListUser {
  readonly successCounts = { commands: 0, queries: 0 };
  readonly #program: SimProgram;
  readonly #checker: ListChecker;
  #sentCount = 0;
  #isActive = true;

  constructor(program: SimProgram, checker: ListChecker, drawPaddingBytes: () => number) {
    this.#program = program;
    this.#checker = checker;
    const append = (): Promise<void> =>
      this.#append({
        id: `${program.name}-${++this.#sentCount}`,
        paddingBytes: drawPaddingBytes(),
      });
    this.#repeat(() => Promise.all(Array.from({ length: program.random.pick([1, 2, 5]) }, append)));
    this.#repeat(() => this.#query());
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
    const options = { timeoutMs: random.pick([random.below(30) + 1, 200, 5000, 5000]) };
    const result = await resultOrError(client.application().apply("append", input, options));
    const isError = result instanceof RequestError;
    world.trace.record("command", name, `${input.id}: ${isError ? result.code : "done"}`);
    if (!isError) {
      this.#checker.checkAcknowledged(input.id, result as ListEnd);
      this.successCounts.commands += 1;
      world.coverage.add("effectsAcknowledged");
    } else if (result.outcome === "notApplied") this.#checker.notAppliedIds.add(input.id);
    // This write tells the session that the command was given up, and may overtake its outcome.
    else await resultOrError(client.delete("nothing"));
  }

  async #query(): Promise<void> {
    const { client, random } = this.#program;
    const consistency = random.pick(["linearizable", "stale"] as const);
    const minLength = consistency === "stale" ? 0 : this.#checker.seenLength;
    const result = await resultOrError(
      client.application().query("end", undefined, { consistency }),
    );
    if (result instanceof RequestError) return;
    this.#checker.checkAnswer(result as ListEnd, minLength);
    this.successCounts.queries += 1;
  }
}
