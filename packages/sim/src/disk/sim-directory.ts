import type { NodeId } from "@quorate/wire";
import type { SnapshotStore } from "@quorate/node/internal/ports/snapshot-store";
import type { Storage } from "@quorate/node/internal/ports/storage";
import type { PersistBatch, RecoveredState } from "@quorate/node/internal/raft/index";
import type { NodeDirectory } from "@quorate/node/internal/membership/replica";
import { shortageOf } from "@quorate/node/internal/storage/index";
import type { Shortage } from "@quorate/node/internal/storage/index";
import type { PeerBoot } from "@quorate/node/internal/transport/peer-admission";
import type { SimIdentity } from "./sim-identity.ts";

export interface SimDirectoryOptions {
  readonly storage: Storage;
  readonly snapshots: SnapshotStore;
  readonly identity: SimIdentity;
  readonly addresses: ReadonlyMap<NodeId, string>;
  readonly isFull: () => boolean;
  readonly whenSnapshotLost?: (onChange: (loss: string | null) => void) => void;
  /** Calls `done` after the time that a small synced write takes. */
  readonly afterSync: (done: () => void) => void;
}

/** A data directory, assembled from simulated parts. */
export class SimDirectory implements NodeDirectory {
  readonly identity: { readonly bootNumber: number };
  readonly snapshots: SnapshotStore;
  readonly addresses: ReadonlyMap<NodeId, string>;
  readonly #options: SimDirectoryOptions;
  readonly #lastWrittenRequest = new Map<NodeId, number>();
  #requestCount = 0;

  constructor(options: SimDirectoryOptions) {
    this.#options = options;
    this.identity = { bootNumber: options.identity.bootNumber };
    this.snapshots = options.snapshots;
    this.addresses = options.addresses;
  }

  get recovered(): RecoveredState {
    return this.#options.storage.recovered;
  }

  persist(batch: PersistBatch, done: () => void): void {
    this.#options.storage.persist(batch, done);
  }

  readEntries(...read: Parameters<Storage["readEntries"]>): void {
    this.#options.storage.readEntries(...read);
  }

  sizeBytes(): number {
    return this.#options.storage.sizeBytes();
  }

  close(): Promise<void> {
    return this.#options.storage.close();
  }

  peerIdentity(id: NodeId): PeerBoot | null {
    return this.#options.identity.peer(id);
  }

  rememberPeer(id: NodeId, peerBoot: PeerBoot, done: () => void): void {
    const requestNumber = ++this.#requestCount;
    this.#options.afterSync(() => {
      // Simulated syncs can complete out of order. The real storage thread writes in request order,
      // so skip this write if a later one has completed.
      if (requestNumber > (this.#lastWrittenRequest.get(id) ?? 0)) {
        this.#lastWrittenRequest.set(id, requestNumber);
        this.#options.identity.rememberPeer(id, peerBoot);
      }
      done();
    });
  }

  /** The store level that a release must support to open this directory. */
  get requiredLevel(): number {
    return this.#options.identity.requiredStoreLevel;
  }

  requireStoreLevel(level: number): void {
    this.#options.identity.requiredStoreLevel = Math.max(this.requiredLevel, level);
  }

  whenSnapshotLost(onChange: (loss: string | null) => void): void {
    this.#options.whenSnapshotLost?.(onChange);
  }

  state(): "ok" | "full" {
    return this.#options.isFull() ? "full" : "ok";
  }

  shortage(): Shortage | null {
    return this.state() === "full" ? shortageOf("ENOSPC") : null;
  }
}
