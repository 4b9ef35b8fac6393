import { RequestError } from "@quorate/client/lib";
import type { HeldLock, LockLedger } from "../checkers/lock-ledger.ts";
import { resultOrError, type SimProgram } from "./sim-program.ts";

/**
 * Lock names. `locks/a` is listed twice so that it is picked more often. Its prefix deliberately
 * also covers unrelated keys: those of the lock `locks/a/b`, and data keys that lock holders write.
 */
const NAMES = ["locks/a", "locks/a", "locks/a/b"] as const;
const TTL_MS = 2000;
const MEAN_HOLD_TIMES_MS = [0, 0, 2, 100, 1500] as const;

/** Repeatedly takes a lock or wins an election, through the client library. */
export class SimLockUser {
  readonly program: SimProgram;
  /** How many times this client has acquired a lock or won an election. */
  completionCount = 0;
  /** If set, each lock is released immediately, so that many handovers happen in a short time. */
  releasesAtOnce = false;
  readonly #ledger: () => LockLedger | null;
  readonly #stop = new AbortController();

  /**
   * `ledger` returns the checker that records and verifies lock acquisitions. It returns null if
   * this run's clocks are unreliable. It is a function because the checker is replaced when the
   * cluster is rebuilt or restored.
   */
  constructor(program: SimProgram, ledger: () => LockLedger | null) {
    this.program = program;
    this.#ledger = ledger;
    program.run(async () => {
      while (!this.#stop.signal.aborted) await this.#acquireAndRelease();
      await program.client.close();
    });
  }

  stop(): void {
    this.#stop.abort();
  }

  async #acquireAndRelease(): Promise<void> {
    const { client, random, name: holder, world } = this.program;
    const name = random.pick(NAMES);
    const options = { ttlMs: TTL_MS, signal: this.#stop.signal };
    const ledger = this.#ledger();
    const held = await resultOrError<HeldLock & AsyncDisposable>(
      random.chance(0.5) ? client.lock(name, options) : client.campaign(name, holder, options),
    );
    if (held instanceof RequestError) {
      world.trace.record("no lock", holder, held.code);
      await this.program.sleep(50);
      return;
    }
    this.completionCount += 1;
    world.trace.record("locked", holder, `${name} ${held.token}`);
    world.coverage.add("locksTaken");
    if (ledger === this.#ledger()) ledger?.onAcquired(holder, name, held);
    if (!this.releasesAtOnce) {
      await resultOrError(client.put(`${name}/2026-data`, holder, { signal: held.signal }));
      await this.program.sleep(random.exponential(random.pick(MEAN_HOLD_TIMES_MS)));
    }
    if (held.signal.aborted) world.coverage.add("locksLost");
    await held[Symbol.asyncDispose]();
    await this.program.sleep(random.exponential(this.releasesAtOnce ? 2 : 100));
  }
}
