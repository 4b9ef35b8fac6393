import { RequestError } from "@quorate/client/lib";
import { requireInvariant } from "@quorate/node/internal/sim/checkers/invariant-violation";
import type { Execution } from "./sim-application.ts";

/** Compares what the members' applications did with each other, and with what the senders were told. */
export class CommandLedger {
  /** By lineage and index. */
  readonly #replyAt = new Map<string, string>();
  /** By command. A restore can undo one, so it has at most one reply in each lineage. */
  readonly #replies = new Map<string, Set<string>>();
  readonly #notApplied = new Set<string>();

  executed(lineage: number, { id, index, reply, isRepeat }: Execution): void {
    requireInvariant(
      !isRepeat,
      "Exactly Once",
      () => `command ${id} was applied again at ${index}`,
    );
    const place = `${lineage}/${index}`;
    const first = this.#replyAt.get(place) ?? reply;
    requireInvariant(
      reply === first,
      "Determinism",
      () => `at ${index}, one application has ${first}, and another ${reply}`,
    );
    this.#replyAt.set(place, reply);
    this.#replies.set(id, (this.#replies.get(id) ?? new Set<string>()).add(reply));
    this.#checkOutcome(id);
  }

  settled(id: string, result: Uint8Array | RequestError): void {
    if (result instanceof RequestError) {
      // These replies are too small and too few to be dropped.
      requireInvariant(
        result.code !== "invalid" || !this.#replies.has(id),
        "Exactly Once",
        () => `command ${id}: ${result.message}`,
      );
      if (result.outcome === "notApplied") this.#notApplied.add(id);
      this.#checkOutcome(id);
      return;
    }
    const reply = Buffer.from(result).toString();
    requireInvariant(
      this.#replies.get(id)?.has(reply) === true,
      "Exactly Once",
      () => `command ${id} got the reply "${reply}", which no application gave to it`,
    );
  }

  #checkOutcome(id: string): void {
    requireInvariant(
      !this.#notApplied.has(id) || !this.#replies.has(id),
      "Honest Outcomes",
      () => `command ${id} failed as notApplied, but was applied`,
    );
  }
}
