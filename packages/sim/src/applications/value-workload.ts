import type { KeySpace, Tx } from "@quorate/client/lib";
import { ALL_KEYS, InvalidValueError, json, RequestError } from "@quorate/client/lib";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import { resultOrError, type SimProgram } from "../clients/sim-program.ts";
import type { Deployment } from "./deployment.ts";
import type { Testbed } from "../machine/testbed.ts";
import {
  ACCOUNTS_PREFIX,
  COUNTER_KEY,
  describeAccounts,
  EXPIRING_PREFIX,
  type ExpiringValue,
  RECEIPT_KEY,
  ValueWorkloadChecker,
  VALUES_PREFIX,
} from "./value-workload-checker.ts";

const ACCOUNT_NAMES = ["a", "b", "c"].map((name) => ACCOUNTS_PREFIX + name);
const TTL_MS = 2000;
const PAUSE_MEAN_MS = 120;
/**
 * The mean pause between the reads of a read-only transaction. The pause is long so that other
 * transactions commit between the reads. A check can detect a violation of snapshot isolation only
 * if two of them do.
 */
const READER_PAUSE_MS = 300;
const WRITER_PAUSE_MS = 15;
const FINISH_TIMEOUT_MS = 30_000;
/**
 * The namespace for testing open-ended ranges. It sorts before the workload's other keys. So if a
 * bug let a range run past the end of the namespace, those keys would show up in the result.
 */
const OPEN_RANGE_NAMESPACE = "a/";

/**
 * Simulated client programs that use the client library's high-level helpers ("recipes"):
 * transactions, keys with a TTL, and JSON values. All their keys are in one namespace.
 *
 * The programs' results are checked against the sequence of changes that the cluster applied. That
 * sequence is called a lineage. Rebuilding or restoring the cluster starts a new lineage.
 */
export class ValueWorkload {
  readonly programs: readonly SimProgram[];
  readonly #testbed: Testbed;
  readonly #cluster: Deployment;
  readonly #ledger = new ValueWorkloadChecker();
  #lastTransactionId = 0;
  #runningLoops = 0;
  #isActive = true;

  constructor(testbed: Testbed, cluster: Deployment, programs: readonly SimProgram[]) {
    this.programs = programs;
    this.#testbed = testbed;
    this.#cluster = cluster;
    const { onChange } = cluster;
    cluster.onChange = (event) => {
      onChange(event);
      this.#ledger.noteApplied(cluster.lineage, event.kv.modRevision, testbed.nowMs);
    };
    for (const program of programs) {
      const keySpace = program.client.namespace(VALUES_PREFIX);
      this.#startActionLoop(program, [() => this.#transact(program, keySpace)]);
      this.#startActionLoop(program, [
        () => this.#putExpiringKeys(program, keySpace.namespace(EXPIRING_PREFIX)),
        () => this.#incrementCounter(program, keySpace),
        () => this.#checkOpenRanges(program, keySpace.namespace(OPEN_RANGE_NAMESPACE)),
      ]);
    }
  }

  /** Stops the programs and checks their results. Call this after fault injection has ended. */
  async finish(): Promise<void> {
    this.#isActive = false;
    const testbed = this.#testbed;
    const hasStopped = await testbed.runUntil(() => this.#runningLoops === 0, FINISH_TIMEOUT_MS);
    requireInvariant(hasStopped, "Liveness", () => "a call of a recipe has not ended");
    const hasExpired = await testbed.runUntil(
      () => this.#expiringKeys().length === 0,
      FINISH_TIMEOUT_MS,
    );
    requireInvariant(
      hasExpired,
      "Keys Expire",
      () => `${this.#expiringKeys().join()} never expires`,
    );
    this.#ledger.check(this.#cluster.lineages);
  }

  #startActionLoop(program: SimProgram, actions: readonly (() => Promise<unknown>)[]): void {
    this.#runningLoops += 1;
    program.run(async () => {
      while (this.#isActive) {
        const result = await resultOrError(program.random.pick(actions)());
        this.#testbed.trace.record(
          "recipe",
          program.name,
          result instanceof RequestError ? result.code : "ok",
        );
        await program.sleep(program.random.exponential(PAUSE_MEAN_MS));
      }
      this.#runningLoops -= 1;
    });
  }

  /**
   * Runs a transaction that reads all account keys and usually changes one. Reading them all makes
   * concurrent transactions conflict, even if they change different accounts. A transaction that
   * writes also stores its id and the values it read under `RECEIPT_KEY`, for `finish` to check.
   */
  async #transact(program: SimProgram, keySpace: KeySpace): Promise<void> {
    const { random } = program;
    const id = `${program.name}-${(this.#lastTransactionId += 1)}`;
    const isReadOnly = random.chance(0.2);
    const run = async (tx: Tx): Promise<string> => {
      if (tx.attempt > 1) this.#testbed.coverage.add("transactionsRetried");
      const accountState = await readAccounts(
        program,
        tx,
        isReadOnly ? READER_PAUSE_MS : WRITER_PAUSE_MS,
      );
      await program.sleep(random.exponential(30));
      if (isReadOnly) return accountState;
      tx.put(RECEIPT_KEY, json({ id, saw: accountState }));
      if (random.chance(0.4)) tx.delete(random.pick(ACCOUNT_NAMES));
      else tx.put(random.pick(ACCOUNT_NAMES), id);
      return accountState;
    };
    const result = await resultOrError(keySpace.transact(run));
    if (!isReadOnly) {
      this.#ledger.outcomes.set(id, result instanceof RequestError ? result.outcome : "applied");
    } else if (typeof result === "string") this.#ledger.observedAccountStates.add(result);
  }

  /**
   * Puts a few keys at once, so that they share a lease. Some puts replace an expiring key with a
   * permanent one.
   */
  #putExpiringKeys({ random }: SimProgram, keySpace: KeySpace): Promise<unknown> {
    const put = (): Promise<unknown> => {
      const key = String(random.below(40));
      if (random.chance(0.1)) return keySpace.put(key, json({ dueMs: null }));
      const ttlMs = TTL_MS + random.below(100);
      const value = json({ dueMs: this.#testbed.nowMs + ttlMs });
      return random.chance(0.3)
        ? keySpace.putIfAbsent(key, value, { ttlMs })
        : keySpace.put(key, value, { ttlMs });
    };
    return Promise.all(Array.from({ length: 1 + random.below(3) }, () => resultOrError(put())));
  }

  /** Increments a counter that is sometimes overwritten with an invalid value, and then repaired. */
  async #incrementCounter({ random }: SimProgram, keySpace: KeySpace): Promise<void> {
    if (random.chance(0.15)) await keySpace.put(COUNTER_KEY, random.pick(["{", '"7"', "-5"]));
    const counters = keySpace.json(parseCount);
    const increment = (count = 0): number => {
      const isValid = Number.isInteger(count) && count >= 0;
      requireInvariant(isValid, "Values Are Valid", () => `an update was given ${count}`);
      return count + 1;
    };
    // Run several updates at once, so that some start from values that are not committed yet.
    const results = await Promise.all(
      Array.from({ length: 1 + random.below(4) }, () =>
        resultOrError(counters.update(COUNTER_KEY, increment)),
      ),
    );
    const invalidValueError = results.find((result) => result instanceof InvalidValueError);
    if (invalidValueError === undefined) return;
    const key = Buffer.from(invalidValueError.key).toString();
    requireInvariant(key === COUNTER_KEY, "Values Are Valid", () => `the error names ${key}`);
    await counters.put(COUNTER_KEY, 0, { ifRevision: invalidValueError.modRevision });
  }

  /**
   * Checks that watching, listing and deleting an open-ended range never returns a key from outside
   * the namespace.
   */
  async #checkOpenRanges({ random }: SimProgram, keySpace: KeySpace): Promise<void> {
    const { revision } = await keySpace.put(`s${random.below(3)}`, "");
    const keys = random.pick([ALL_KEYS, { from: "s" }, { to: "t" }]);
    await using watch = keySpace.watch(keys, { startRevision: revision, timeoutMs: TTL_MS });
    const seen = [...(await keySpace.list(keys)).kvs];
    seen.push(...(await keySpace.deleteRange(keys, { prevKv: true })).prevKvs);
    // Wait with a timeout. If the cluster was rebuilt or restored before the watch opened, the put
    // above is lost and its event never arrives.
    const firstWatchResult = await Promise.race([resultOrError(watch.next()), this.#sleep(TTL_MS)]);
    if (firstWatchResult !== null && !(firstWatchResult instanceof RequestError)) {
      seen.push(...(firstWatchResult.value?.events.map(({ kv }) => kv) ?? []));
    }
    const names = seen.map((record) => record.keyText());
    requireInvariant(
      names.every((name) => /^s\d$/u.test(name)),
      "Namespaces Confine",
      () => `a namespace shows the keys ${names.join()}`,
    );
  }

  #sleep(delayMs: number): Promise<null> {
    return new Promise((resolve) => this.#testbed.after(delayMs, () => resolve(null)));
  }

  /** The keys that exist in the cluster now, and whose value was put with a TTL. */
  #expiringKeys(): string[] {
    const { lineage } = this.#cluster;
    const keys = new Set<string>();
    for (let revision = 1; revision <= lineage.revision; revision++) {
      for (const change of lineage.changesAt(revision)) {
        const [type, key = "", value = ""] = change.split(" ");
        if (!key.startsWith(VALUES_PREFIX + EXPIRING_PREFIX)) continue;
        if (type === "put" && (JSON.parse(value) as ExpiringValue).dueMs !== null) keys.add(key);
        else keys.delete(key);
      }
    }
    return [...keys];
  }
}

/** Reads the accounts as one range, or slowly one by one. */
async function readAccounts(program: SimProgram, tx: Tx, pauseMs: number): Promise<string> {
  const records = [];
  if (program.random.chance(0.5)) records.push(...(await tx.list({ prefix: ACCOUNTS_PREFIX })).kvs);
  else {
    for (const name of ACCOUNT_NAMES) {
      const { found } = await tx.get(name);
      if (found !== null) records.push(found);
      await program.sleep(program.random.exponential(pauseMs));
    }
  }
  return describeAccounts(records.map((record) => [record.keyText(), record.text()]));
}

function parseCount(value: unknown): number {
  if (typeof value === "number" && value >= 0) return value;
  throw new Error("not a count");
}
