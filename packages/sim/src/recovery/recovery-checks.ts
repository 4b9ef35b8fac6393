import type { Incarnation, Origin, OriginId } from "@quorate/wire";
import { requireInvariant } from "@quorate/node/internal/model/checkers/invariant-violation";
import { snapshotPieces } from "../disk/sim-sealed-data.ts";
import type { MemberData, SimVolume } from "../disk/sim-volume.ts";

/**
 * Matches the workload's keys in raw bytes. This is reliable because no key contains another, none
 * is ever deleted, and no value looks like a key.
 */
const KEY = /key\/\d+\/\d+;/gu;

/** The keys on a disk, found in its raw bytes: the checks share no code with the recovery. */
function keysOn(data: MemberData): Set<string> {
  const bytes = [...snapshotPieces(data), ...data.disk.entries.map((entry) => entry.data)];
  return new Set(Buffer.concat(bytes).toString("latin1").match(KEY));
}

/**
 * Checks each lineage (new cluster history) that a recovery from quorum loss creates, against the
 * data that the surviving members had.
 */
export class RecoveryChecks {
  /**
   * The number of recoveries that kept log entries beyond the commit index of the survivor with the
   * most up-to-date log.
   */
  keptTails = 0;
  /** How often the survivors' logs differed. */
  unequalLogs = 0;
  readonly #acknowledged = new Set<string>();
  /**
   * Each survivor's old data, keyed by the incarnation (data directory id) that it would have after
   * the recovery.
   */
  readonly #survivors = new Map<Incarnation, MemberData>();
  readonly #firstStates = new Map<OriginId, ReadonlySet<string>>();
  /** For each survivor, the new lineage that it helped create, once that lineage has had a leader. */
  readonly #founded = new Map<MemberData, OriginId>();
  readonly #checked = new WeakSet<MemberData>();

  acknowledged(key: string): void {
    this.#acknowledged.add(key);
  }

  isRecovered(origin: OriginId): boolean {
    return this.#firstStates.has(origin);
  }

  /**
   * The keys that a lineage must contain: its initial keys if a recovery created it, and otherwise
   * every acknowledged write.
   */
  expectedKeys(origin: OriginId): ReadonlySet<string> {
    return this.#firstStates.get(origin) ?? this.#acknowledged;
  }

  /** Call after each durable write of a node that is not currently a member. */
  onWritten({ kept, record, member }: SimVolume): void {
    if (kept !== null && record !== null) this.#survivors.set(record.incarnation, kept.data);
    const origin = member?.plan.configuration.origin;
    if (member?.plan.restored === undefined || origin === undefined) return;
    if (this.#checked.has(member)) return;
    this.#checked.add(member);
    this.#checkFirstState(origin, keysOn(member));
  }

  /**
   * Checks that no survivor is an initial member of two recovered clusters that both elect a
   * leader. Call whenever a node is leader.
   */
  onLeader({ id, founders }: Origin): void {
    for (const { incarnation } of founders) {
      const survivor = this.#survivors.get(incarnation);
      if (survivor === undefined) continue;
      const other = this.#founded.get(survivor) ?? id;
      requireInvariant(
        other === id,
        "One History",
        () => `${survivor.id} is in ${id} and ${other}`,
      );
      this.#founded.set(survivor, id);
    }
  }

  #checkFirstState({ id, founders }: Origin, initialKeys: ReadonlySet<string>): void {
    const survivors = founders.flatMap(({ incarnation }) => this.#survivors.get(incarnation) ?? []);
    const lastTerm = Math.max(...survivors.map(({ disk }) => disk.lastTerm));
    const best = survivors
      .filter(({ disk }) => disk.lastTerm === lastTerm)
      .reduce((a, b) => (b.disk.lastIndex > a.disk.lastIndex ? b : a));
    const acknowledged = survivors.flatMap((data) =>
      [...keysOn(data)].filter((key) => this.#acknowledged.has(key)),
    );
    const lost = [...keysOn(best), ...acknowledged].filter((key) => !initialKeys.has(key));
    requireInvariant(
      survivors.length === founders.length && lost.length === 0,
      "Acknowledged Writes Survive",
      () => `lineage ${id} began without ${lost.join(" ")}, which a survivor had`,
    );
    if (this.#firstStates.has(id)) return;
    this.#firstStates.set(id, initialKeys);
    if (best.disk.lastIndex > best.disk.hardState.commitIndex) this.keptTails += 1;
    if (survivors.some(({ disk }) => disk.lastIndex !== best.disk.lastIndex)) this.unequalLogs += 1;
  }
}
