import type { NodeId } from "@quorate/wire";
import type { PeerBoot } from "../transport/peer-admission.ts";
import type { SecurityFlags } from "../storage/directory/seal.ts";

/**
 * The id of the row that stores the security flags in the on-disk table of peers
 * (docs/internals/disk-format.md). No real node can have this id. The row reuses a peer's columns:
 * `incarnation` holds "tls" (TLS is required) or "auth" (authentication is enabled too), and
 * `bootNumber` holds the flags' revision.
 */
const FLAGS_ROW_ID = "(security)";

/** The security flags, with the revision of the access-control state that they belong to. */
export interface VersionedFlags extends SecurityFlags {
  readonly revision: number;
}

/** The part of a data directory that holds the flags. */
export interface FlagStorage {
  peerIdentity(id: NodeId): PeerBoot | null;
  rememberPeer(id: NodeId, row: PeerBoot, done: () => void): void;
}

/**
 * The cluster's security flags, stored on disk so that a restarted node enforces them before it has
 * replayed its log.
 *
 * The node first applies an entry that changes the flags, and writes the flags just afterwards. A
 * crash between those two steps is safe. Until the node applies the entry again, it serves only
 * state from before the change, like any node that missed the entry.
 */
export class DurableFlags implements SecurityFlags {
  readonly #storage: FlagStorage;
  readonly #appliedFlags: () => VersionedFlags;
  #stored: VersionedFlags;

  constructor(storage: FlagStorage, appliedFlags: () => VersionedFlags) {
    const row = storage.peerIdentity(FLAGS_ROW_ID);
    this.#storage = storage;
    this.#appliedFlags = appliedFlags;
    this.#stored = {
      revision: row?.bootNumber ?? 0,
      isTlsRequired: row !== null,
      isAuthEnabled: row !== null && row.incarnation !== "tls",
    };
  }

  get isTlsRequired(): boolean {
    return this.#stored.isTlsRequired || this.#appliedFlags().isTlsRequired;
  }

  get isAuthEnabled(): boolean {
    return this.#stored.isAuthEnabled || this.#appliedFlags().isAuthEnabled;
  }

  /** Stores the applied flags if they have changed. Replaying older entries changes nothing. */
  update(): void {
    const { revision, isTlsRequired, isAuthEnabled } = this.#appliedFlags();
    const stored = this.#stored;
    if (!isTlsRequired || revision <= stored.revision) return;
    if (stored.isTlsRequired && stored.isAuthEnabled === isAuthEnabled) return;
    this.#stored = { revision, isTlsRequired, isAuthEnabled };
    const row = { incarnation: isAuthEnabled ? "auth" : "tls", bootNumber: revision, bootId: "-" };
    this.#storage.rememberPeer(FLAGS_ROW_ID, row, () => undefined);
  }
}
