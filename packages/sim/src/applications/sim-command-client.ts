import { RequestError } from "@quorate/client/lib";
import { resultOrError, type SimProgram } from "../clients/sim-program.ts";
import type { CommandChecker } from "./command-checker.ts";

const PAUSE_MEAN_MS = 120;

/**
 * A simulated client that sends unique commands to the application (a user's replicated state
 * machine), one or two at a time.
 */
export class SimCommandClient {
  readonly program: SimProgram;
  acknowledgedWriteCount = 0;
  readonly #ledger: CommandChecker;
  #sent = 0;
  #isActive = true;

  constructor(program: SimProgram, ledger: CommandChecker) {
    this.program = program;
    this.#ledger = ledger;
    program.run(() => this.#work());
  }

  stop(): void {
    this.#isActive = false;
  }

  async #work(): Promise<void> {
    const { random } = this.program;
    while (this.#isActive) {
      await Promise.all(Array.from({ length: random.pick([1, 2]) }, () => this.#send()));
      await this.program.sleep(random.exponential(PAUSE_MEAN_MS));
    }
  }

  async #send(): Promise<void> {
    const { client, name, world } = this.program;
    const id = `${name}-${++this.#sent}`;
    const check = this.#ledger.beginCall(true);
    const result = await resultOrError(client.apply(id));
    world.trace.record("command", name, result instanceof RequestError ? result.code : id);
    this.#ledger.checkResult(id, result);
    if (result instanceof RequestError) return;
    check(result);
    this.acknowledgedWriteCount += 1;
  }
}
