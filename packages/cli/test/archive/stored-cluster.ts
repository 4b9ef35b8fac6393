import { BackupDecoder } from "@quorate/wire/backup";
import { SeededRandom } from "@quorate/wire/random";

import { encodeCommand } from "../../../node/src/kv/commands/command-codec.ts";
import type { KvCommand } from "../../../node/src/kv/commands/kv-command.ts";
import { NEWEST_LEVEL } from "../../../node/src/kv/primitives/features.ts";
import { KvStateMachine } from "../../../node/src/kv/kv-state-machine.ts";
import { BackupStream } from "../../../node/src/service/backup/backup-stream.ts";
import { ModelCluster } from "./writer/model-cluster.ts";
import type { SimArchiver, ArchiverEnvironment } from "./writer/sim-archiver.ts";
import { VirtualClock } from "./writer/virtual-clock.ts";

/** A model cluster with a real store, so that its archive can be replayed. */
export class StoredCluster extends ModelCluster {
  /** The state hash after each entry, and at the moment when each revision was made. */
  readonly hashAtIndex = new Map<number, string>();
  readonly hashAtRevision = new Map<number, string>();
  /** The time that the history shows for each revision, from 1 on. */
  readonly stamps: number[] = [];
  readonly #store = new KvStateMachine();
  readonly #clock: VirtualClock;

  constructor(clock: VirtualClock) {
    super(clock);
    this.#clock = clock;
    this.branch.log.length = 0;
    this.apply({ kind: "upgrade", level: NEWEST_LEVEL });
  }

  /** Changes a key. */
  override write(): void {
    const key = Buffer.from(`key ${this.branch.log.length % 7}`);
    this.apply({ kind: "put", key, value: key });
  }

  /** Changes the state, and not the revision. */
  addUser(): void {
    const user = `user${this.branch.log.length}`;
    const changes = [{ kind: "addUser", user, password: null }] as const;
    this.apply({ kind: "changeAccess", changes, wallClockMs: this.wallMs() });
  }

  override backup(): ReturnType<ModelCluster["backup"]> {
    const { log, origin, replaces } = this.branch;
    const point = { clusterId: "c", origin, replaces, node: "n1", index: log.length, term: 1 };
    const stamp = { timeMs: this.wallMs(false), isStale: false };
    const stream = new BackupStream(this.#store, { ...point, ...stamp });
    const chunks = [];
    while (!stream.isEnded) chunks.push(stream.read());
    stream.release();
    const [bytes, decoder] = [Buffer.concat(chunks), new BackupDecoder()];
    decoder.write(bytes);
    return { summary: decoder.finish(), bytes };
  }

  override get revision(): number {
    return this.#store.revision;
  }

  /** What a leader writes every second while there are leases. */
  maintain(): void {
    this.apply({ kind: "maintain", compactRevision: this.revision, check: null });
  }

  apply(command: KvCommand): void {
    const { log } = this.branch;
    const { revision } = this;
    const proposedAtMs = this.wallMs();
    const clusterTimeMs = this.#clock.nowMs();
    const data = encodeCommand(command, { clusterTimeMs, session: null, proposedAtMs });
    const entry = { index: log.length + 1, term: 1, kind: "command", data } as const;
    log.push({ ...entry, atMs: this.#clock.nowMs() });
    this.#store.apply(entry);
    const hash = this.#store.stateHash();
    this.hashAtIndex.set(entry.index, hash);
    if (this.revision === revision) return;
    this.hashAtRevision.set(this.revision, hash);
    this.stamps.push(proposedAtMs);
  }
}

/** A stored cluster and a target that never fails. */
export function storedWorld(seed: string, retentionMs: number) {
  const clock = new VirtualClock();
  const objects = new Map<string, Uint8Array>();
  return {
    clock,
    cluster: new StoredCluster(clock),
    random: new SeededRandom(seed),
    archivers: [] as SimArchiver[],
    objects,
    retentionMs,
    isTargetUp: true,
    lostReplies: 0,
    backupMs: 300,
    store: (name: string, bytes: Uint8Array): void => void objects.set(name, bytes),
    remove: (name: string): void => void objects.delete(name),
    onChange: () => undefined,
  } satisfies ArchiverEnvironment;
}
