import type { NodeId, RaftMessage, StorageState } from "@quorate/wire";
import { LOST_FILES_REMEDY, shrinkRemedy } from "@quorate/wire";
import type { DriverObserver } from "../../driver/driver-outcomes.ts";
import type { RaftDriver } from "../../driver/raft-driver.ts";
import type { KvResult } from "../../kv/commands/kv-result.ts";
import { DiskSpace } from "./disk-space.ts";
import { ShortFollowers } from "./short-followers.ts";
import { SnapshotSize } from "./snapshot-size.ts";
import type { Telemetry } from "../../reports/telemetry.ts";
import { ShortageMonitor } from "../../reports/shortage-monitor.ts";
import type { Refusal } from "../refusal.ts";
import type { Shortage } from "../../storage/index.ts";
import type { NodeAssemblyOptions } from "../../server/assembly-options.ts";

const NO_ROOM = "the disk is full, with no room for the next snapshot";

/** The functions look up parts that are created later. */
export interface DiskParts {
  readonly driver: () => RaftDriver<KvResult>;
  readonly injectedShortage: () => Shortage | null;
  readonly telemetry: Telemetry;
}

/** Wires up what a node does about a disk that is short of space, or has lost the node's files. */
export class DiskAssembly {
  readonly space: DiskSpace;
  readonly observers: readonly DriverObserver<KvResult>[];
  readonly #options: NodeAssemblyOptions;
  readonly #parts: DiskParts;
  readonly #followers: ShortFollowers;
  #loss: string | null = null;

  constructor(options: NodeAssemblyOptions, parts: DiskParts) {
    const { identity, directory, clock, store } = options;
    this.#options = options;
    this.#parts = parts;
    const shortages = new ShortageMonitor(
      () => this.shortage(),
      (draft) => parts.telemetry.emit(draft),
    );
    this.space = new DiskSpace({
      volume: directory.volume,
      clock,
      size: new SnapshotSize(store),
      usedBytes: () => directory.sizeBytes() + parts.driver().snapshotStatus().bytes,
      isWaiting: () => directory.state() === "full",
      takeSnapshot: () => parts.driver().takeSnapshot(),
      hasShortFollower: () => !this.#followers.isEmpty,
      onMeasured: () => shortages.check(),
    });
    this.#followers = new ShortFollowers(identity.nodeId, this.space, (index) =>
      parts.driver().bytesAfter(index),
    );
    this.observers = [this.space, this.#followers, { onStep: () => shortages.check() }];
  }

  /** Call once the driver has started. */
  begin(): void {
    this.space.start();
    this.#options.directory.whenLost?.((loss) => this.#withdraw(loss));
  }

  /** Which file was deleted or replaced under this node, or null. */
  get loss(): string | null {
    return this.#loss;
  }

  /** Whether a pending write may never complete. */
  readonly isStuck = (): boolean =>
    this.#loss !== null || this.#options.directory.state() === "full";

  /** Whether the log accepts entries. It still does while the disk is only short. */
  logState(): StorageState {
    // Released programs know no other state.
    if (this.#loss !== null) return "stalled";
    if (this.#parts.injectedShortage() !== null) return "full";
    const state = this.#options.directory.state();
    return state === "ok" && this.#parts.driver().live.isStalled ? "stalled" : state;
  }

  /** The state that the node reports. */
  state(): StorageState {
    const state = this.logState();
    return state === "ok" && this.space.isShort ? "full" : state;
  }

  shortage(): Shortage | null {
    const { directory, store } = this.#options;
    const waiting = this.#parts.injectedShortage() ?? directory.shortage();
    if (waiting !== null || !this.space.isShort) return waiting;
    const remedy = `Free disk space, or ${shrinkRemedy(store.revision)}`;
    return { what: NO_ROOM, remedy, isOfRoom: true };
  }

  /** Judges a write that adds about `bytes` to the store, on the leader. */
  refuseGrowth(bytes: number): Refusal | null {
    const { identity, store } = this.#options;
    const { needed } = this.#followers;
    const short = this.space.isShort ? [identity.nodeId, ...needed] : needed;
    if (short.length > 0) {
      const remedy = `free disk space, or ${shrinkRemedy(store.revision)}`;
      const message = `on ${short.toSorted().join(", ")} ${NO_ROOM}: ${remedy}; reads and deletes still work`;
      return { code: "storageFull", message };
    }
    if (this.space.admit(bytes)) return null;
    return { code: "overloaded", message: "the writes in flight may fill the disk; retry later" };
  }

  /** The message to send, or null to drop it. */
  outbound(to: NodeId, message: RaftMessage | null): RaftMessage | null {
    return message === null || this.#loss !== null ? null : this.#followers.outbound(to, message);
  }

  /** The process stays up, because its memory may be the last copy of the data. */
  #withdraw(loss: string): void {
    this.#loss = loss;
    this.space.stop();
    this.#parts.telemetry.source.withdrawal = "it has lost its files";
    this.#parts.telemetry.emit({
      kind: "persistSlow",
      severity: "bad",
      text: `lost its files, and no longer votes or stores entries: ${loss}; ${LOST_FILES_REMEDY}`,
      details: { loss },
    });
    this.#parts.driver().withdraw();
  }
}
