import { type Holding, RequestError } from "@quorate/client/lib";
import { type PermitChecker, PERMITS_PREFIX } from "../checkers/permit-checker.ts";
import { resultOrError, type SimProgram } from "./sim-program.ts";

const TASK_COUNT = 4;
const TTL_MS = 2000;
const MEAN_HOLD_TIMES_MS = [0, 20, 100, 600] as const;
/**
 * Semaphore limits to pick from. The rare 3 simulates a task that is configured differently from
 * the rest.
 */
const SEMAPHORE_LIMITS = [2, 2, 2, 2, 2, 2, 2, 3] as const;
const EVICTION_CHANCE = 0.05;

/**
 * A simulated application that runs several tasks on one client. The tasks compete for a semaphore
 * and a lock. Each attempt uses a random method, such as `acquire`, `tryAcquire` or `withLock`.
 */
export class SimPermitUser {
  readonly program: SimProgram;
  /** How many times its tasks have acquired a permit or the lock. */
  completionCount = 0;
  readonly #currentLedger: () => PermitChecker;
  readonly #stopController = new AbortController();

  /**
   * `ledger` returns the current {@link PermitChecker}, the checker that tracks who holds each
   * permit. The parameter is a function because that checker is replaced when the cluster is
   * rebuilt or restored.
   */
  constructor(program: SimProgram, ledger: () => PermitChecker) {
    this.program = program;
    this.#currentLedger = ledger;
    program.run(async () => {
      await Promise.all(Array.from({ length: TASK_COUNT }, () => this.#runTask()));
      await program.client.close();
    });
  }

  stop(): void {
    this.#stopController.abort();
  }

  async #runTask(): Promise<void> {
    const { random, world, name } = this.program;
    while (!this.#stopController.signal.aborted) {
      const outcome = await resultOrError(this.#acquireAndRelease());
      if (outcome instanceof RequestError) world.trace.record("no permit", name, outcome.code);
      if (random.chance(EVICTION_CHANCE)) await this.#evictContender();
      await this.program.sleep(random.exponential(400));
    }
  }

  async #acquireAndRelease(): Promise<void> {
    const { client, random } = this.program;
    const ledger = this.#currentLedger();
    const work = (holding: Holding): Promise<void> => this.#hold(ledger, holding);
    const options = { ttlMs: TTL_MS, signal: this.#stopController.signal };
    const semaphore = client.semaphore(`${PERMITS_PREFIX}pool`, random.pick(SEMAPHORE_LIMITS));
    const lockName = `${PERMITS_PREFIX}lock`;
    const held = await random.pick<() => Promise<(Holding & AsyncDisposable) | null | void>>([
      () => semaphore.acquire(options),
      () => semaphore.acquire({ ...options, timeoutMs: 200 }),
      () => semaphore.tryAcquire(options),
      () => semaphore.withPermit(work, options),
      () => client.tryLock(lockName, options),
      () => client.withLock(lockName, work, options),
    ])();
    if (held === null || held === undefined) return;
    await work(held);
    await held[Symbol.asyncDispose]();
  }

  async #hold(ledger: PermitChecker, holding: Holding): Promise<void> {
    const { random, world, name } = this.program;
    this.completionCount += 1;
    world.trace.record("permit", name, holding.token);
    world.coverage.add("permitsTaken");
    if (ledger === this.#currentLedger()) ledger.onAcquired(name, holding);
    await this.program.sleep(random.exponential(random.pick(MEAN_HOLD_TIMES_MS)));
  }

  /** Deletes the key of a holder or a waiter, as an operator might. */
  async #evictContender(): Promise<void> {
    const { client, random } = this.program;
    const ledger = this.#currentLedger();
    if (ledger.keys.length === 0) return;
    const key = random.pick(ledger.keys);
    ledger.beforeEviction(key);
    await resultOrError(client.delete(key));
  }
}
