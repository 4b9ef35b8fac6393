import { appendFileSync } from "node:fs";
import type { Fault, FaultOutcome } from "./faults/fault.ts";

/**
 * The time from a fault's onset until a write sent after the onset is acknowledged. Null until
 * then.
 */
export interface Recovery {
  servedAfterMs: number | null;
}

/** One fault of a run, from its onset until its nodes were back. */
export interface FaultRecord {
  readonly number: number;
  readonly fault: Fault;
  readonly targets: readonly string[];
  /** A description of the intended fault. */
  readonly text: string;
  readonly onsetMs: number;
  readonly endMs: number;
  readonly outcome: FaultOutcome;
  readonly recovery: Recovery;
}

/** Records every fault, and appends it to a file as it happens. */
export class FaultLog {
  readonly #path: string;
  readonly #records: FaultRecord[] = [];
  readonly #startMs = performance.now();

  constructor(path: string) {
    this.#path = path;
  }

  get records(): readonly FaultRecord[] {
    return this.#records;
  }

  /** How many faults took effect. */
  get firedCount(): number {
    return this.#records.filter(({ outcome }) => outcome.kind === "fired").length;
  }

  /** Appends a line to the file. */
  note(what: string, fields: Readonly<Record<string, unknown>> = {}): void {
    const wall = new Date().toISOString();
    const line = { atMs: Math.round(performance.now() - this.#startMs), wall, what, ...fields };
    appendFileSync(this.#path, `${JSON.stringify(line)}\n`);
  }

  add(record: FaultRecord): void {
    this.#records.push(record);
    const { fault, number, targets, text, outcome } = record;
    this.note(`end of ${fault.kind} ${fault.shape}`, {
      number,
      targets,
      text,
      outcome,
      lastedMs: Math.round(record.endMs - record.onsetMs),
      servedAfterMs: record.recovery.servedAfterMs,
    });
  }
}
