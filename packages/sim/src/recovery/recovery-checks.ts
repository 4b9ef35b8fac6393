import type { Incarnation, Origin, OriginId } from "@quorate/wire";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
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
 * Checks that a cluster that is recovered after quorum loss starts with the data of the surviving
 * members (the survivors).
 *
 * Each recovery creates a new cluster, which an `Origin` describes: `id` identifies the cluster,
 * and `founders` lists its initial members.
 */
export class RecoveryChecks {
  /**
   * The number of recoveries in which the most up-to-date survivor had entries beyond its commit
   * index, which the recovery must keep.
   */
  keptTails = 0;
  /** The number of recoveries in which the survivors' logs ended at different indexes. */
  unequalLogs = 0;
  readonly #acknowledgedKeys = new Set<string>();
  /**
   * Each survivor's data from before the recovery. A recovery gives the survivor's data directory a
   * new id, called an incarnation. That new id is the key of this map.
   */
  readonly #survivors = new Map<Incarnation, MemberData>();
  readonly #initialKeysByOrigin = new Map<OriginId, ReadonlySet<string>>();
  /**
   * For each survivor, the id of the recovered cluster in which the survivor is an initial member.
   * Recorded when that cluster first has a leader.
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
   * The keys that the cluster with the id `origin` must contain. For a recovered cluster, these are
   * the keys that it started with. For any other cluster, they are the keys of all acknowledged
   * writes.
   */
  expectedKeys(origin: OriginId): ReadonlySet<string> {
    return this.#initialKeysByOrigin.get(origin) ?? this.#acknowledgedKeys;
  }

  /**
   * Call after each durable write by a node that is not currently a member, such as a survivor
   * during a recovery. The recovery first sets the survivor's old data aside (`sealedData`), and
   * this method remembers that data. The recovery then writes the new data (`member`), and this
   * method checks that no key was lost.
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
