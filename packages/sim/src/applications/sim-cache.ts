import { RequestError } from "@quorate/client/lib";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import { resultOrError, type SimProgram } from "../clients/sim-program.ts";
import type { Deployment } from "./deployment.ts";
import { DATA_PREFIX } from "./sim-writer.ts";
import { describeChange, type AppliedChanges } from "./applied-changes.ts";

/**
 * A simulated client that behaves like a cache: it lists the keys that the simulated writers
 * change, and then watches those keys.
 *
 * Each rebuild or restore of the cluster starts a new history of changes, called a lineage. An
 * `AppliedChanges` object records one lineage. This client checks that all changes delivered by one
 * watch come from the same lineage.
 */
export class SimCache {
  readonly program: SimProgram;
  readonly #deployment: Deployment;
  /** The revision up to which this cache is current. */
  #revision = 0;
  /** Each change that the current watch has delivered, by revision. */
  #deliveredChanges = new Map<number, string>();
  #startRevision = 0;
  /** Lineages that contradict a change that the current watch has delivered. */
  #ruledOutLineages = new Set<AppliedChanges>();

  constructor(program: SimProgram, deployment: Deployment) {
    this.program = program;
    this.#deployment = deployment;
    program.run(async () => {
      for (;;) {
        const result = await resultOrError(this.#listAndWatch());
        const code = result instanceof RequestError ? result.code : "end";
        program.world.trace.record("unwatched", program.name, code);
        if (code === "historyChanged") program.world.coverage.add("watchesEndedByNewHistories");
        await program.sleep(20);
      }
    });
  }

  /** Whether this cache has received every change to the writers' keys so far. */
  get isCaughtUp(): boolean {
    const { lineage } = this.#deployment;
    return this.#deliveredChangesMatch(
      lineage,
      this.#startRevision,
      Math.max(lineage.revision, this.#revision),
    );
  }

  async #listAndWatch(): Promise<void> {
    const { client, name, world } = this.program;
    const { revision } = await client.list({ prefix: DATA_PREFIX });
    this.#revision = revision;
    this.#startRevision = revision + 1;
    this.#deliveredChanges = new Map();
    this.#ruledOutLineages = new Set();
    const watch = client.watch({ prefix: DATA_PREFIX }, { startRevision: revision + 1 });
    for await (const change of watch) {
      world.trace.record("watched", name, change.revision);
      this.#deliveredChanges.set(change.revision, change.events.map(describeChange).join());
      const matchingLineages = this.#deployment.lineages.filter((lineage) => {
        const matches = this.#deliveredChangesMatch(lineage, this.#startRevision, change.revision);
        // A lineage that has not reached this revision may still match later, so do not rule it out
        // yet. This happens after a restore, because the restored cluster does not apply its last
        // log entries until it has elected a leader.
        if (!matches && lineage.revision >= change.revision) this.#ruledOutLineages.add(lineage);
        return matches && !this.#ruledOutLineages.has(lineage);
      });
      requireInvariant(
        change.revision > this.#revision && matchingLineages.length > 0,
        "One History",
        () =>
          `${name} saw revision ${change.revision} after ${this.#revision}: no lineage has both`,
      );
      this.#revision = change.revision;
    }
  }

  #deliveredChangesMatch(lineage: AppliedChanges, from: number, to: number): boolean {
    for (let revision = to; revision >= from; revision--) {
      const changes = lineage
        .changesAt(revision)
        .filter((change) => change.includes(` ${DATA_PREFIX}`));
      if (changes.join() !== (this.#deliveredChanges.get(revision) ?? "")) return false;
    }
    return true;
  }
}
