import type { NodeId } from "@quorate/wire";
import { isEffect, type Row, TRACE_VERSION } from "@quorate/wire/trace";
import { errorText } from "@quorate/wire/text";
import type { SavedCheckpoint } from "../../trace/checkpoint.ts";
import type { TraceLine } from "../../trace/node-trace.ts";
import { CoreReplay } from "./core-replay.ts";
import { ReplayRules } from "./replay-rules.ts";

/** The result of feeding the inputs in recorded traces to the current version of the Raft core. */
export interface ReplayResult {
  /** How many inputs were replayed. */
  inputs: number;
  /** The first rule violation or exception, or null. */
  broken: string | null;
  /** The first input whose output differed from the recorded one, or null. */
  differs: string | null;
}

const SHOWN_MAX_CHARS = 300;

/** The revisions of the core whose outputs {@link CoreReplay} reproduces exactly. */
const REPRODUCED_REVISIONS: ReadonlySet<number> = new Set([6, 7]);

/**
 * Replays the traces of any number of nodes, one page (batch of rows) at a time. In a trace, each
 * input to the Raft core is a row, followed by a row for each effect (output) that it caused.
 */
export class TraceReplay {
  readonly result: ReplayResult = { inputs: 0, broken: null, differs: null };
  /** Whether a trace was recorded under other rules, so that its outputs may rightly differ. */
  hasOtherRules = false;
  readonly #rules = new ReplayRules();
  readonly #cores = new Map<NodeId, CoreReplay>();

  /** @throws Error if the trace has an unsupported version. */
  replayPage({ version, nodeId, checkpoint, rows }: TraceLine): void {
    if (version !== TRACE_VERSION) {
      throw new Error(
        `the trace has version ${version}, but this Quorate replays version ${TRACE_VERSION}`,
      );
    }
    if (checkpoint !== undefined) {
      this.#cores.set(nodeId, new CoreReplay(checkpoint));
      this.hasOtherRules ||= followsOtherRules(checkpoint);
    }
    for (const [at, input] of rows.entries()) {
      const replay = this.#cores.get(nodeId);
      if (replay === undefined) return;
      if (isEffect(input[0]) || input[0] === "time") continue;
      let end = at + 1;
      while (isEffect(rows[end]?.[0])) end += 1;
      // Stop replaying a core once its output differs from the recording. The remaining inputs
      // reply to recorded messages, which this core has not sent.
      if (!this.#step(replay, input, rows.slice(at + 1, end))) this.#cores.delete(nodeId);
    }
  }

  #step(replay: CoreReplay, input: Row, recorded: readonly Row[]): boolean {
    const { result } = this;
    const location = (): string => `${replay.config.nodeId} at ${formatRows(input)}`;
    result.inputs += 1;
    try {
      const replayed = this.#rules.step(replay, input, recorded);
      if (JSON.stringify(replayed) === JSON.stringify(recorded)) return true;
      result.differs ??= `${location()}: recorded ${formatRows(recorded)}, replayed ${formatRows(replayed)}`;
    } catch (error) {
      result.broken ??= `${location()}: ${errorText(error)}`;
    }
    return false;
  }
}

function followsOtherRules({ image: { plain } }: SavedCheckpoint): boolean {
  // The setting `lease-reads` changed elections without a revision of its own.
  const hadLeaseReads = "leaseReads" in plain.config && plain.config.leaseReads === true;
  return !REPRODUCED_REVISIONS.has(plain.revision) || hadLeaseReads;
}

function formatRows(rows: unknown): string {
  return JSON.stringify(rows).slice(0, SHOWN_MAX_CHARS);
}
