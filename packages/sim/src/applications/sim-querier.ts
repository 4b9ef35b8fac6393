import { RequestError } from "@quorate/client/lib";
import { resultOrError, type SimProgram } from "../clients/sim-program.ts";
import type { CommandChecker } from "./command-checker.ts";

const PAUSE_MEAN_MS = 60;

/**
 * A client that repeatedly queries the replicated application, at any member. Some queries allow a
 * stale answer, and some wait until the next command is applied.
 */
export class SimQuerier {
  readonly program: SimProgram;
  /** Queries that were answered. */
  completionCount = 0;
  readonly #ledger: CommandChecker;
  readonly #endpoints: readonly string[];
  #isActive = true;

  constructor(program: SimProgram, ledger: CommandChecker) {
    this.program = program;
    this.#ledger = ledger;
    this.#endpoints = [...program.client.endpoints];
    program.run(async () => {
      while (this.#isActive) {
        await this.#query();
        await program.sleep(program.random.exponential(PAUSE_MEAN_MS));
      }
    });
  }

  stop(): void {
    this.#isActive = false;
  }

  async #query(): Promise<void> {
    const { client, name, random, world } = this.program;
    const consistency = random.chance(0.25) ? "stale" : "linearizable";
    const waitMs = random.pick([0, 0, 300]);
    const minCount = waitMs === 0 ? 0 : this.#ledger.observedCommandCount + random.below(2);
    const member = random.chance(0.6) ? { endpoint: random.pick(this.#endpoints) } : {};
    const check = this.#ledger.beginCall(consistency === "linearizable", minCount);
    const result = await resultOrError(
      client.query(String(minCount), { consistency, waitMs, ...member }),
    );
    world.trace.record("query", name, result instanceof RequestError ? result.code : minCount);
    if (result instanceof RequestError) return;
    check(result);
    if (result !== null) this.completionCount += 1;
  }
}
