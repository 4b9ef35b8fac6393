import type { WatchEvent } from "@quorate/wire";
import type { KvStateMachine } from "@quorate/node/internal/kv/kv-state-machine";

/** Formats a change as one line, so that what a client saw can be compared with what was applied. */
export function describeChange({ type, kv }: Pick<WatchEvent, "type" | "kv">): string {
  const key = Buffer.from(kv.key).toString();
  return type === "put" ? `put ${key} ${Buffer.from(kv.value).toString()}` : `delete ${key}`;
}

/**
 * The changes that a simulated cluster's nodes have applied, by revision. Rebuilding or restoring
 * the cluster starts a new history, which is recorded in a new instance of this class.
 */
export class AppliedChanges {
  /** The name of the cluster that this history belongs to. */
  readonly clusterName: string;
  revision = 0;
  /**
   * The store's revision when the first epoch was written to the log, or Infinity before that. An
   * epoch is a random id that a leader writes to the log to identify its period of leadership.
   * Clients compare epochs to detect a restore.
   */
  firstEpochRevision: number = Infinity;
  /** When a restore or a rebuild ended this history. Infinity until then. */
  endedAtMs: number = Infinity;
  /** For each revision, the time at which any node first applied a newer revision. */
  readonly #outdatedAtMsByRevision: number[] = [];
  readonly #changesByRevision = new Map<number, readonly string[]>();
  /**
   * The history that this one was restored from. Changes that a restore loads as part of a snapshot
   * are never applied one by one, so they are not recorded here. {@link changesAt} looks them up in
   * the earlier history.
   */
  readonly #restoredFrom: AppliedChanges | null;

  constructor(cluster: string, restoredFrom: AppliedChanges | null = null) {
    this.clusterName = cluster;
    this.#restoredFrom = restoredFrom;
  }

  changesAt(revision: number): readonly string[] {
    if (revision > this.revision) return [];
    return this.#changesByRevision.get(revision) ?? this.#restoredFrom?.changesAt(revision) ?? [];
  }

  /**
   * The time at which a client's copy of the store at `revision` became out of date, or Infinity if
   * it is still current.
   */
  outdatedAtMs(revision: number): number {
    return this.#outdatedAtMsByRevision[revision] ?? this.endedAtMs;
  }

  /**
   * Records the changes that a node's state machine has applied since `fromRevision`. Returns those
   * that no other node had applied before.
   */
  record(machine: KvStateMachine, fromRevision: number, nowMs: number): WatchEvent[] {
    const newEvents: WatchEvent[] = [];
    const { changes } = machine;
    for (let revision = fromRevision + 1; revision <= machine.revision; revision++) {
      if (this.#changesByRevision.has(revision)) continue;
      const events: WatchEvent[] = [];
      let position = changes.placeOf(revision);
      for (; position < changes.end && changes.revisionAt(position) === revision; position++) {
        events.push(machine.eventAt(position, false));
      }
      this.#changesByRevision.set(revision, events.map(describeChange));
      newEvents.push(...events);
    }
    this.revision = Math.max(this.revision, machine.revision);
    while (this.#outdatedAtMsByRevision.length < this.revision) {
      this.#outdatedAtMsByRevision.push(nowMs);
    }
    this.firstEpochRevision = Math.min(
      this.firstEpochRevision,
      machine.epochs[0]?.revision ?? Infinity,
    );
    return newEvents;
  }
}
