import type { LogEntry, NodeId } from "@quorate/wire";
import type { KvResult } from "../kv/commands/kv-result.ts";
import type { KvStateMachine } from "../kv/kv-state-machine.ts";
import type { EventDraft } from "./event-text.ts";

/** With this part of its bytes used, the store is said to be nearly full. */
const WARNING_PART = 0.8;

export interface StoreWatchOptions {
  readonly store: Pick<KvStateMachine, "usedBytes">;
  readonly maxBytes: number;
  readonly leaderId: () => NodeId | null;
  readonly emit: (draft: EventDraft) => void;
}

/** Tells when the store fills up, and when its state is not that of the leader. */
export class StoreWatch {
  readonly #options: StoreWatchOptions;
  /** The leader whose state was another one at the last check that could be compared; null: none. */
  differsFrom: NodeId | null = null;
  #toldLevel = 0;

  constructor(options: StoreWatchOptions) {
    this.#options = options;
  }

  onApplied({ index }: LogEntry, result: KvResult | null): void {
    if (result?.kind !== "maintained") return;
    this.#tellLevel();
    if (result.isConfirmed === true) this.#clear(index);
    const leaderId = this.#options.leaderId();
    if (result.difference === null || leaderId === null || this.differsFrom === leaderId) return;
    this.differsFrom = leaderId;
    const { stateHash } = result.difference;
    this.#options.emit({
      kind: "snapshotDamaged",
      severity: "bad",
      text:
        `has another state than ${leaderId} at entry ${result.difference.index} of the log: replace ` +
        "whichever of the two the other members differ from",
      details: { index, leaderId, stateHash },
    });
  }

  /** A leader's whole state has taken the place of this one. */
  replaced(): void {
    this.differsFrom = null;
  }

  /**
   * A leader passes its own check, so this also clears the alarm of a wrong member that has come to
   * lead. The same entry raises the alarm on the others, and they name it.
   */
  #clear(index: number): void {
    if (this.differsFrom === null) return;
    this.differsFrom = null;
    this.#options.emit({
      kind: "snapshotDamaged",
      severity: "good",
      text: `its state matches the leader's check in entry ${index} of the log`,
      details: { index },
    });
  }

  #tellLevel(): void {
    const { store, maxBytes, emit } = this.#options;
    const { usedBytes } = store;
    const level = usedBytes >= maxBytes ? 2 : usedBytes >= WARNING_PART * maxBytes ? 1 : 0;
    if (level === this.#toldLevel) return;
    this.#toldLevel = level;
    const used = `${usedBytes} of ${maxBytes} bytes (--store-max-bytes)`;
    const texts = [
      `its store has room again: ${used}`,
      `its store is nearly full: ${used}; then puts are refused`,
      `its store is full: ${used}; puts are refused until keys are deleted or compacted`,
    ] as const;
    emit({
      kind: "persistSlow",
      severity: level === 0 ? "good" : level === 1 ? "warning" : "bad",
      text: texts[level],
      details: { usedBytes, maxBytes },
    });
  }
}
