import type { LocalActions, LocalNode } from "../../dash-state/local-actions.ts";
import { stopOf } from "../../dash-state/stopped-disks.ts";
import type { Dashboard } from "./dashboard.ts";

interface Read {
  readonly stop: string;
  readonly controller: AbortController;
  readonly ended: Promise<void>;
}

/** Reads the disk of each local node that is down: once for each time it stops, and one at a time. */
export class DiskReader {
  readonly #dashboard: Dashboard;
  readonly #readDisk: LocalActions["readDisk"];
  #read: Read | null = null;
  #isClosed = false;

  constructor(dashboard: Dashboard, readDisk: LocalActions["readDisk"]) {
    this.#dashboard = dashboard;
    this.#readDisk = readDisk;
  }

  /** Call after every change of the dashboard's state. Abandons the disk of a node that has started. */
  update(): void {
    if (this.#isClosed) return;
    const { localNodes, disks } = this.#dashboard.cluster;
    if (this.#read !== null) {
      const { stop, controller } = this.#read;
      if (!localNodes.some((node) => stopOf(node) === stop)) controller.abort();
      return;
    }
    for (const node of localNodes) {
      const stop = stopOf(node);
      if (stop === null || disks.some((disk) => disk.stop === stop)) continue;
      const controller = new AbortController();
      this.#read = { stop, controller, ended: this.#run(node, stop, controller.signal) };
      return;
    }
  }

  /** Resolves when no reader is running, and its copy of the data is gone. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#read?.controller.abort();
    await this.#read?.ended;
  }

  async #run({ id }: LocalNode, stop: string, signal: AbortSignal): Promise<void> {
    const reading = await this.#readDisk(id, signal);
    this.#read = null;
    if (signal.aborted) return;
    this.#dashboard.dispatch({ kind: "disk", disk: { nodeId: id, stop, reading } });
  }
}
