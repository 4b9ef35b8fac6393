import { stat } from "node:fs/promises";
import { join } from "node:path";

import { DATABASE_FILE, SNAPSHOTS_FOLDER } from "../contracts/schema.ts";
import type { DirectoryGuard } from "../failures/directory-guard.ts";
import { FILE_CHECK_MS } from "../failures/lost-files.ts";
import type { FileSnapshotStore } from "./snapshot-store.ts";

/**
 * The check interval while the snapshot file is lost (missing or damaged). The node is out of
 * service until a new snapshot replaces the file, so the checks run often to notice that quickly.
 */
const CHECK_INTERVAL_WHILE_LOST_MS = 50;

interface MonitorCallbacks {
  /**
   * Called when the snapshot file is lost, provided that a new snapshot can replace it. `loss`
   * describes what happened. Called again with null after the repair.
   */
  readonly onLossChange: (loss: string | null) => void;
  readonly onUnrepairable: (loss: string) => void;
}

/**
 * Periodically checks that the snapshot file is still in place and intact, as a restart needs it.
 * The storage thread does the same for the database's files.
 */
export class SnapshotMonitor {
  readonly #store: FileSnapshotStore;
  readonly #directoryGuard: DirectoryGuard;
  readonly #callbacks: MonitorCallbacks;
  /**
   * The device id (`stat.dev`) of the snapshots' folder at the previous check, or null if the
   * folder was missing.
   */
  #snapshotFolderDeviceId: Promise<number | null>;
  #isLost = false;
  /** Null once stopped. */
  #timer: NodeJS.Timeout | null = null;

  constructor(store: FileSnapshotStore, guard: DirectoryGuard, callbacks: MonitorCallbacks) {
    this.#store = store;
    this.#directoryGuard = guard;
    this.#callbacks = callbacks;
    this.#snapshotFolderDeviceId = this.#deviceIdOf(SNAPSHOTS_FOLDER);
    this.#checkLater();
  }

  stop(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
  }

  #checkLater(): void {
    const delayMs = this.#isLost ? CHECK_INTERVAL_WHILE_LOST_MS : FILE_CHECK_MS;
    this.#timer = setTimeout(() => void this.#check(), delayMs).unref();
  }

  async #check(): Promise<void> {
    const deviceBefore = await this.#snapshotFolderDeviceId;
    this.#snapshotFolderDeviceId = this.#deviceIdOf(SNAPSHOTS_FOLDER);
    await this.#snapshotFolderDeviceId;
    const loss = await this.#store.findLoss();
    const isUnrepairable = loss !== null && !(await this.#isRepairable(deviceBefore));
    if (this.#timer === null) return;
    if (isUnrepairable) return this.#callbacks.onUnrepairable(loss);
    const wasLost = this.#isLost;
    this.#isLost = loss !== null;
    this.#checkLater();
    if (this.#isLost !== wasLost) this.#callbacks.onLossChange(loss);
  }

  async #isRepairable(deviceBefore: number | null): Promise<boolean> {
    // A changed device id means that a volume was mounted or unmounted at the snapshots folder. Do
    // not write a new snapshot: it would vanish as soon as somebody reverts the mount or unmount.
    const device = await this.#deviceIdOf(SNAPSHOTS_FOLDER);
    if (device !== null && deviceBefore !== null && device !== deviceBefore) return false;
    // Do not repair if the database or the whole directory is gone too: a wiped directory must stay
    // empty.
    return (
      (await this.#deviceIdOf(DATABASE_FILE)) !== null && this.#directoryGuard.findLoss() === null
    );
  }

  async #deviceIdOf(name: string): Promise<number | null> {
    const stats = await stat(join(this.#directoryGuard.directory, name)).catch(() => null);
    return stats?.dev ?? null;
  }
}
