import type { Incarnation, Origin, OriginId } from "@quorate/wire";
import { requireInvariant } from "@quorate/node/internal/model/checkers/invariant-violation";
import { snapshotChunks } from "../disk/sim-sealed-data.ts";
import type { MemberData, SimVolume } from "../disk/sim-volume.ts";

/**
 * Matches the workload's keys in raw bytes. This is reliable because no key contains another, none
 * is ever deleted, and no value looks like a key.
 */
const WORKLOAD_KEY_PATTERN = /key\/\d+\/\d+;/gu;

/**
 * The keys on a disk. They are found by scanning its raw bytes, so that this check is independent
 * of the recovery code.
 */
function keysOnDisk(data: MemberData): Set<string> {
  const bytes = [...snapshotChunks(data), ...data.disk.entries.map((entry) => entry.data)];
  return new Set(Buffer.concat(bytes).toString("latin1").match(WORKLOAD_KEY_PATTERN));
}

/**
 * Checks that a cluster recovered from quorum loss starts with the data that the surviving members
 * had. Each recovery begins a new cluster history, called a lineage. Its `Origin` record has the
 * lineage's id and its initial members (`founders`).
 */
export class RecoveryChecks {
  /**
   * The number of recoveries in which the most up-to-date survivor had entries beyond its commit
   * index, which the recovery must keep.
   */
  keptTails = 0;
  /** How often the survivors' logs differed. */
  unequalLogs = 0;
  readonly #acknowledgedKeys = new Set<string>();
  /**
   * Each survivor's old data, keyed by the incarnation (data directory id) that it would have after
   * the recovery.
   */
  readonly #survivors = new Map<Incarnation, MemberData>();
  readonly #initialKeysByOrigin = new Map<OriginId, ReadonlySet<string>>();
  /**
   * For each survivor, the id of the new lineage in which it is an initial member. Recorded when
   * that lineage first has a leader.
   */
  readonly #originBySurvivor = new Map<MemberData, OriginId>();
  readonly #checkedMembers = new WeakSet<MemberData>();

  recordAck(key: string): void {
    this.#acknowledgedKeys.add(key);
  }

  isRecovered(origin: OriginId): boolean {
    return this.#initialKeysByOrigin.has(origin);
  }

  /**
   * The keys that a lineage must contain: its initial keys if a recovery created it, and otherwise
   * every acknowledged write.
   */
  expectedKeys(origin: OriginId): ReadonlySet<string> {
    return this.#initialKeysByOrigin.get(origin) ?? this.#acknowledgedKeys;
  }

  /**
   * Records a survivor's old data (`sealedData`, which the recovery has frozen), and checks the
   * survivor's new data once that is written. Call after each durable write by a node that is not
   * currently a member.
   */
  onWritten({ sealedData, record, member }: SimVolume): void {
    if (sealedData !== null && record !== null) {
      this.#survivors.set(record.incarnation, sealedData.data);
    }
    const origin = member?.plan.configuration.origin;
    if (member?.plan.restored === undefined || origin === undefined) return;
    if (this.#checkedMembers.has(member)) return;
    this.#checkedMembers.add(member);
    this.#checkInitialKeys(origin, keysOnDisk(member));
  }

  /**
   * Checks that no survivor is an initial member of two recovered clusters that both elect a
   * leader. Call whenever a node is leader.
   */
  onLeader({ id, founders }: Origin): void {
    for (const { incarnation } of founders) {
      const survivor = this.#survivors.get(incarnation);
      if (survivor === undefined) continue;
      const earlierOriginId = this.#originBySurvivor.get(survivor) ?? id;
      requireInvariant(
        earlierOriginId === id,
        "One History",
        () => `${survivor.id} is in ${id} and ${earlierOriginId}`,
      );
      this.#originBySurvivor.set(survivor, id);
    }
  }

  #checkInitialKeys({ id, founders }: Origin, initialKeys: ReadonlySet<string>): void {
    const survivors = founders.flatMap(({ incarnation }) => this.#survivors.get(incarnation) ?? []);
    const lastTerm = Math.max(...survivors.map(({ disk }) => disk.lastTerm));
    const mostUpToDate = survivors
      .filter(({ disk }) => disk.lastTerm === lastTerm)
      .reduce((a, b) => (b.disk.lastIndex > a.disk.lastIndex ? b : a));
    const acknowledged = survivors.flatMap((data) =>
      [...keysOnDisk(data)].filter((key) => this.#acknowledgedKeys.has(key)),
    );
    const lost = [...keysOnDisk(mostUpToDate), ...acknowledged].filter(
      (key) => !initialKeys.has(key),
    );
    requireInvariant(
      survivors.length === founders.length && lost.length === 0,
      "Acknowledged Writes Survive",
      () => `lineage ${id} began without ${lost.join(" ")}, which a survivor had`,
    );
    if (this.#initialKeysByOrigin.has(id)) return;
    this.#initialKeysByOrigin.set(id, initialKeys);
    if (mostUpToDate.disk.lastIndex > mostUpToDate.disk.hardState.commitIndex) this.keptTails += 1;
    if (survivors.some(({ disk }) => disk.lastIndex !== mostUpToDate.disk.lastIndex)) {
      this.unequalLogs += 1;
    }
  }
}
