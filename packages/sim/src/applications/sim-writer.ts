import { RequestError } from "@quorate/client/lib";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import { resultOrError, type SimProgram } from "../clients/sim-program.ts";
import type { AppliedChanges } from "./applied-changes.ts";

export const DATA_PREFIX = "data/";

interface AcknowledgedWrite {
  readonly revision: number;
  readonly change: string;
  readonly cluster: string;
}

/**
 * Puts unique values, and checks that each acknowledged write was applied. Restoring a cluster, or
 * deleting it and creating it again, starts a new history of its data. Each such history is called
 * a lineage, and the write must appear in one of them.
 */
export class SimWriter {
  readonly program: SimProgram;
  acknowledgedWriteCount = 0;
  readonly #lineages: () => readonly AppliedChanges[];
  #lastAcknowledged: AcknowledgedWrite | null = null;
  #isLineageChangeAllowed = false;
  #isActive = true;

  constructor(program: SimProgram, lineages: () => readonly AppliedChanges[]) {
    this.program = program;
    this.#lineages = lineages;
    program.run(() => this.#writeUntilStopped());
  }

  stop(): void {
    this.#isActive = false;
  }

  async #writeUntilStopped(): Promise<void> {
    const { program } = this;
    const { name, random } = program;
    let count = 0;
    while (this.#isActive) {
      count += 1;
      await this.#put(`${DATA_PREFIX}${random.below(4)}`, `${name}-${count}`);
      await program.sleep(random.exponential(random.pick([20, 20, 600])));
    }
  }

  async #put(key: string, value: string): Promise<void> {
    const { client, name, world } = this.program;
    const result = await resultOrError(client.put(key, value));
    world.trace.record("put", name, result instanceof RequestError ? result.code : result.revision);
    if (!(result instanceof RequestError)) {
      this.#checkAcknowledgement(result.revision, `put ${key} ${value}`);
    } else if (result.code === "historyChanged") {
      this.#isLineageChangeAllowed = true;
      world.coverage.add("historyChangesReported");
    }
  }

  #checkAcknowledgement(revision: number, change: string): void {
    const { name } = this.program;
    const lineage = this.#lineages().find((candidate) =>
      candidate.changesAt(revision).includes(change),
    );
    requireInvariant(
      lineage !== undefined,
      "Acknowledged Writes Survive",
      () => `${name}: ${change} was acknowledged at revision ${revision}, but never applied`,
    );
    const previousWrite = this.#lastAcknowledged;
    if (previousWrite !== null) {
      requireInvariant(
        previousWrite.cluster === lineage.clusterName,
        "One History",
        () =>
          `${name} has moved from the cluster ${previousWrite.cluster} to ${lineage.clusterName}`,
      );
      requireInvariant(
        this.#isLineageChangeAllowed ||
          lineage.changesAt(previousWrite.revision).includes(previousWrite.change),
        "One History",
        () =>
          `${name} writes to a lineage without its ${previousWrite.change}, and was not notified`,
      );
    }
    this.#lastAcknowledged = { revision, change, cluster: lineage.clusterName };
    // A client detects a new lineage by comparing epochs: random ids that leaders write to the log.
    // If this write came before the first epoch, the client has nothing to compare. The client's
    // next write may then go to another lineage without an error (decision 0017).
    this.#isLineageChangeAllowed = revision <= lineage.firstEpochRevision;
    this.acknowledgedWriteCount += 1;
  }
}
