import { type Mirror, op, RequestError } from "@quorate/client/lib";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import { resultOrError, type SimProgram } from "../clients/sim-program.ts";
import type { Deployment } from "./deployment.ts";
import { checkMirrorAge } from "./mirror-age-check.ts";
import type { Testbed } from "../machine/testbed.ts";
import type { AppliedChanges } from "./applied-changes.ts";

const PREFIX = "mirrored/";
const KEYS = ["a", "b", "c", "d", "e"].map((name) => `${PREFIX}${name}`);
const AGE_CHECK_MEAN_INTERVAL_US = 100_000;
const CATCH_UP_LIMIT_MS = 30_000;

type ValuesByKey = ReadonlyMap<string, string>;

/**
 * A simulated program that tests a mirror (the client library's local copy of some keys). It
 * changes the mirrored keys in transactions, and compacts the store. It also builds a second copy
 * from the mirror's change stream, which it sometimes reads slowly. Each copy must equal the store
 * as of the revision that the copy has reached. The mirror must never claim to be fresher than it
 * is.
 */
export class SimMirrorUser {
  readonly program: SimProgram;
  readonly #deployment: Deployment;
  /**
   * The expected keys and values at each revision, for each lineage. A lineage is the sequence of
   * changes that the store has applied. Rebuilding the cluster or restoring a backup starts a new
   * lineage, in which revision numbers can repeat.
   */
  readonly #contentsByLineage = new Map<AppliedChanges, ValuesByKey[]>();
  readonly #copyFromChanges = new Map<string, string>();
  #mirror: Mirror<string> | null = null;
  #isActive = true;

  constructor(program: SimProgram, deployment: Deployment) {
    this.program = program;
    this.#deployment = deployment;
    program.run(async () => {
      const mirror = await this.#open();
      this.#mirror = mirror;
      this.#checkAgePeriodically(mirror);
      await Promise.all([this.#readChanges(mirror), this.#writeUntilStopped(mirror)]);
    });
  }

  /**
   * Checks, on a healthy cluster, that the mirror reports the state `current`. Both the mirror and
   * `#copyFromChanges` must match the store.
   */
  async check(testbed: Testbed): Promise<void> {
    requireInvariant(
      await testbed.runUntil(() => this.#isCaughtUp(), CATCH_UP_LIMIT_MS),
      "Mirrors Match",
      () => `${this.program.name}'s mirror of a healed cluster is not current`,
    );
  }

  #isCaughtUp(): boolean {
    const { lineage } = this.#deployment;
    const expected = formatContent(this.#contentAt(lineage, lineage.revision));
    const mirror = this.#mirror;
    if (mirror?.state !== "current") return false;
    return (
      formatContent(readContent(mirror)) === expected &&
      formatContent(this.#copyFromChanges) === expected
    );
  }

  stop(): void {
    this.#isActive = false;
  }

  /**
   * Checks that the mirror does not understate its age, which is how long the mirror has been out
   * of date. The check uses the simulator's own timer, so it runs even while the program is paused.
   * It then sees the age that the program would read on resuming.
   */
  #checkAgePeriodically(mirror: Mirror<string>): void {
    if (!this.#isActive) return;
    const { program } = this;
    checkMirrorAge(program, mirror, this.#lineagesMatching(mirror.revision, readContent(mirror)));
    const delayUs = Math.ceil(program.random.exponential(AGE_CHECK_MEAN_INTERVAL_US));
    program.world.scheduler.schedule(delayUs, () => this.#checkAgePeriodically(mirror));
  }

  async #open(): Promise<Mirror<string>> {
    const { client, random, world } = this.program;
    // The mirror calls this validator for each value, in the middle of processing a revision. The
    // validator sometimes sleeps, and then checks that the mirror does not expose the
    // half-processed revision.
    const validateValue = async (value: unknown): Promise<string> => {
      if (random.chance(0.2)) await this.program.sleep(random.exponential(10));
      if (this.#mirror !== null) {
        this.#requireMatchesStore("mirror", this.#mirror.revision, readContent(this.#mirror));
      }
      return JSON.stringify(value);
    };
    const onStateChange = (_: unknown, error: Error | null): void => {
      if (error instanceof RequestError && error.code === "historyChanged") {
        world.coverage.add("mirrorsReloaded");
      }
    };
    for (;;) {
      const mirror = await resultOrError(
        client.mirror({ prefix: PREFIX }, { json: validateValue, onStateChange }),
      );
      if (!(mirror instanceof RequestError)) return mirror;
    }
  }

  async #readChanges(mirror: Mirror<string>): Promise<void> {
    const { name, random, world } = this.program;
    let lastRevision = mirror.revision;
    for (const { key, value } of mirror.entries()) this.#copyFromChanges.set(key, value);
    for await (const { revision, events, historyChanged } of mirror.changes()) {
      world.trace.record("mirrored", name, revision);
      requireInvariant(
        (historyChanged || revision > lastRevision) &&
          events.every(({ key, previous }) => this.#copyFromChanges.get(key) === previous),
        "Mirrors Match",
        () =>
          `${name}: the change to revision ${revision} does not follow from revision ${lastRevision}`,
      );
      for (const event of events) {
        if (event.type === "put") this.#copyFromChanges.set(event.key, event.value);
        else this.#copyFromChanges.delete(event.key);
      }
      this.#requireMatchesStore("copy", revision, this.#copyFromChanges);
      lastRevision = revision;
      if (random.chance(0.1)) await this.program.sleep(random.exponential(500));
    }
  }

  async #writeUntilStopped(mirror: Mirror<string>): Promise<void> {
    const { client, name, random } = this.program;
    let count = 0;
    while (this.#isActive) {
      count += 1;
      const [first = "", second = "", third = ""] = random.shuffle(KEYS);
      const value = `"${name}-${count}"`;
      const success = [op.put(first, value), op.put(second, value), op.deleteRange(third)];
      const written = await resultOrError(client.txn({ success }));
      if (!(written instanceof RequestError)) {
        const { revision } = written;
        const waitResult = await resultOrError(mirror.waitFor(revision));
        const hasWrite = (lineage: AppliedChanges): boolean =>
          lineage.changesAt(revision).includes(`put ${first} ${value}`);
        requireInvariant(
          waitResult instanceof RequestError ||
            (mirror.revision >= revision &&
              this.#lineagesMatching(mirror.revision, readContent(mirror)).some(hasWrite)),
          "Mirrors Match",
          () => `${name} has waited for revision ${revision}, but its mirror lacks that write`,
        );
        if (random.chance(0.05)) await resultOrError(client.compact(revision));
      }
      await this.program.sleep(random.exponential(random.pick([20, 400])));
    }
  }

  #requireMatchesStore(copyName: string, revision: number, content: ValuesByKey): void {
    requireInvariant(
      this.#lineagesMatching(revision, content).length > 0,
      "Mirrors Match",
      () =>
        `${this.program.name}'s ${copyName} has ${formatContent(content)} at revision ${revision}, which the store never had`,
    );
  }

  #lineagesMatching(revision: number, content: ValuesByKey): AppliedChanges[] {
    const text = formatContent(content);
    return this.#deployment.lineages.filter(
      (lineage) =>
        revision <= lineage.revision && formatContent(this.#contentAt(lineage, revision)) === text,
    );
  }

  #contentAt(lineage: AppliedChanges, revision: number): ValuesByKey {
    const contents = this.#contentsByLineage.get(lineage) ?? [new Map<string, string>()];
    this.#contentsByLineage.set(lineage, contents);
    while (contents.length <= revision) {
      const content = new Map(contents.at(-1));
      for (const change of lineage.changesAt(contents.length)) {
        const [type, key = "", value = ""] = change.split(" ");
        if (type === "delete") content.delete(key);
        else if (key.startsWith(PREFIX)) content.set(key, value);
      }
      contents.push(content);
    }
    return contents[revision] ?? new Map();
  }
}

function readContent(mirror: Mirror<string>): ValuesByKey {
  return new Map(mirror.entries().map(({ key, value }) => [key, value]));
}

function formatContent(content: ValuesByKey): string {
  return KEYS.map((key) => content.get(key) ?? "-").join();
}
