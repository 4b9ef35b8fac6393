import { LOST_FILES_REMEDY } from "@quorate/wire";
import type { Replica } from "../../membership/replica.ts";
import type { Timer } from "../../ports/clock.ts";

/**
 * The interval between attempts to rewrite a lost snapshot. An attempt may lack disk space, or its
 * new file may be lost too.
 */
const RETRY_MS = 1000;

/**
 * Reacts when a running node loses a file, because something else deleted or replaced it. A lost
 * snapshot is written again from memory. After any other loss the node withdraws: it permanently
 * stops taking part in Raft.
 */
export class LostFileHandler {
  readonly #node: Replica;
  readonly #onWithdrawn: () => void;
  #lossDescription: string | null = null;
  #isWithdrawn = false;
  #timer: Timer | null = null;

  constructor(node: Replica, onWithdrawn: () => void) {
    this.#node = node;
    this.#onWithdrawn = onWithdrawn;
  }

  /** Starts listening for lost files. Call this after the Raft driver has started. */
  begin(): void {
    const { directory } = this.#node;
    directory.whenLost?.((loss) => this.#withdrawFromRaft(loss));
    directory.whenSnapshotLost?.((loss) => {
      if (this.#isWithdrawn) return;
      this.#timer?.cancel();
      if (loss === null) this.#onSnapshotRepaired();
      else this.#startSnapshotRepair(loss);
    });
  }

  /**
   * Describes the lost file, or is null if no file is lost. A node with a lost file would be unable
   * to restart, so it must neither exchange Raft messages nor accept writes.
   */
  get lossDescription(): string | null {
    return this.#lossDescription;
  }

  #startSnapshotRepair(loss: string): void {
    this.#lossDescription = `${loss} (the node writes a new snapshot once its folder exists and has room, and then resumes)`;
    this.#node.telemetry.emit({
      kind: "snapshotLost",
      severity: "warning",
      text: `lost its snapshot file, and must not be stopped until it has written another: ${loss}`,
      details: { loss },
    });
    this.#retakeSnapshotAfter(0);
  }

  /**
   * Schedules a new snapshot. Taking a snapshot calls the application's state machine, which may
   * throw. A node that is embedded in an application catches exceptions from its timer callbacks,
   * so this uses a timer even for a delay of 0.
   */
  #retakeSnapshotAfter(delayMs: number): void {
    this.#timer = this.#node.clock.after(delayMs, () => {
      if (this.#node.driver.retakeSnapshot()) this.#retakeSnapshotAfter(RETRY_MS);
    });
  }

  #onSnapshotRepaired(): void {
    this.#lossDescription = null;
    this.#node.telemetry.emit({
      kind: "snapshotRepaired",
      severity: "good",
      text: "replaced its lost snapshot file, and votes and stores entries again",
      details: {},
    });
  }

  /**
   * Stops taking part in Raft. The process stays up, because its memory may be the last copy of the
   * data.
   */
  #withdrawFromRaft(loss: string): void {
    this.#lossDescription = loss;
    this.#isWithdrawn = true;
    this.#timer?.cancel();
    this.#onWithdrawn();
    this.#node.telemetry.eventSource.decisions.withdrawalReason = "it has lost its files";
    this.#node.telemetry.emit({
      kind: "filesLost",
      severity: "bad",
      text: `lost its files, and no longer votes or stores entries: ${loss}; ${LOST_FILES_REMEDY}`,
      details: { loss },
    });
    this.#node.driver.withdraw();
  }
}
