import { RequestError } from "@quorate/client/lib";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import type { Execution } from "./sim-application.ts";

/**
 * Checks the simulated application, a replicated state machine whose state is a count and a
 * checksum of the applied commands. Compares the members' command executions with each other, and
 * with the replies that clients received.
 */
export class CommandChecker {
  /**
   * The reply of each executed command, by lineage and log index. A lineage is one generation of
   * the cluster: each rebuild or restore starts the next one.
   */
  readonly #replyByLogPosition = new Map<string, string>();
  /**
   * The replies by command id. A restore can undo a command, so it may have several replies, but at
   * most one in each lineage.
   */
  readonly #repliesByCommandId = new Map<string, Set<string>>();
  readonly #idsReportedNotApplied = new Set<string>();
  /**
   * Every state that the simulated application has had on any member. A command's reply is the
   * state after that command.
   */
  readonly #reachedStates = new Set(["0 commands with checksum 0"]);
  /** By lineage, the highest command count that any client has observed. */
  readonly #observedCommandCounts = new Map<number, number>();
  readonly #currentLineage: () => number;

  constructor(currentLineage: () => number) {
    this.#currentLineage = currentLineage;
  }

  /** How many commands a linearizable query that begins now must see. */
  get observedCommandCount(): number {
    return this.#observedCommandCounts.get(this.#currentLineage()) ?? 0;
  }

  /**
   * Starts checking one call (a command or a query). Pass the call's answer to the returned
   * function.
   * The answer must be a state that the application really had. A linearizable call must also see
   * at least as many commands as any call that had ended before this one began. Comparing counts is
   * enough, because within a lineage each count belongs to exactly one state.
   * A query can wait until `minCount` commands have been applied. Its answer is null if there are
   * still fewer.
   */
  beginCall(isLinearizable: boolean, minCount = 0): (answer: Uint8Array | null) => void {
    const lineage = this.#currentLineage();
    const requiredCount = isLinearizable ? this.observedCommandCount : 0;
    return (answer) => {
      const state = answer === null ? null : Buffer.from(answer).toString();
      requireInvariant(
        state === null || this.#reachedStates.has(state),
        "Fresh Reads",
        () => `a call saw "${state}", which was never an application's state`,
      );
      if (lineage !== this.#currentLineage()) return;
      const count = state === null ? minCount - 1 : Number(state.split(" ")[0]);
      requireInvariant(
        count >= requiredCount,
        "Fresh Reads",
        () => `a call saw at most ${count} commands, after another had seen ${requiredCount}`,
      );
      if (state !== null) {
        this.#observedCommandCounts.set(lineage, Math.max(this.observedCommandCount, count));
      }
    };
  }

  recordExecution({ id, index, reply, isRepeat }: Execution): void {
    requireInvariant(
      !isRepeat,
      "Exactly Once",
      () => `command ${id} was applied again at ${index}`,
    );
    const position = `${this.#currentLineage()}/${index}`;
    const firstReply = this.#replyByLogPosition.get(position) ?? reply;
    requireInvariant(
      reply === firstReply,
      "Determinism",
      () => `at ${index}, one application has ${firstReply}, and another ${reply}`,
    );
    this.#replyByLogPosition.set(position, reply);
    this.#reachedStates.add(reply);
    this.#repliesByCommandId.set(
      id,
      (this.#repliesByCommandId.get(id) ?? new Set<string>()).add(reply),
    );
    this.#requireNotAppliedIfReportedSo(id);
  }

  checkResult(id: string, result: Uint8Array | RequestError): void {
    if (result instanceof RequestError) {
      // The retry of an applied command fails as `invalid` if the store has discarded the command's
      // saved reply. The replies in this simulation are small and few, so none should be discarded.
      requireInvariant(
        result.code !== "invalid" || !this.#repliesByCommandId.has(id),
        "Exactly Once",
        () => `command ${id}: ${result.message}`,
      );
      if (result.outcome === "notApplied") this.#idsReportedNotApplied.add(id);
      this.#requireNotAppliedIfReportedSo(id);
      return;
    }
    const reply = Buffer.from(result).toString();
    requireInvariant(
      this.#repliesByCommandId.get(id)?.has(reply) === true,
      "Exactly Once",
      () => `command ${id} got the reply "${reply}", which no application gave to it`,
    );
  }

  #requireNotAppliedIfReportedSo(id: string): void {
    requireInvariant(
      !this.#idsReportedNotApplied.has(id) || !this.#repliesByCommandId.has(id),
      "Honest Outcomes",
      () => `command ${id} failed as notApplied, but was applied`,
    );
  }
}
