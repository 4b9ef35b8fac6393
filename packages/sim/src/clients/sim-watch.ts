import type { WatchRequest } from "@quorate/wire";
import type {
  Watcher,
  WatchHub,
  WatchSink,
  WatchMessage,
} from "@quorate/node/internal/service/watch/watch-hub";
import type { KvStateMachine } from "@quorate/node/internal/kv/kv-state-machine";
import type { SimProcess } from "../machine/sim-process.ts";
import type { SimScheduler } from "../machine/sim-scheduler.ts";

/** The parts of a node that serve a watch. */
export interface WatchingNode {
  readonly hub: WatchHub;
  readonly machine: KvStateMachine;
  readonly process: SimProcess;
  readonly scheduler: SimScheduler;
}

/**
 * A watch on one node, paced by how fast its client reads. No callback is called after
 * {@link close}.
 */
export class SimWatch implements WatchSink {
  onOpened: (startRevision: number) => void = () => undefined;
  onMessage: (message: WatchMessage, compactRevision: number) => void = () => undefined;
  onCompacted: (compactRevision: number) => void = () => undefined;
  readonly #node: WatchingNode;
  /** How long the client takes to read a message, in µs. */
  readonly #readUs: () => number;
  #watcher: Watcher | null = null;
  #isOpen = true;
  #isDeliveryScheduled = false;

  constructor(node: WatchingNode, request: WatchRequest, readUs: () => number) {
    this.#node = node;
    this.#readUs = readUs;
    node.scheduler.schedule(1 + readUs(), () => node.process.deliver(() => this.#open(request)));
  }

  close(): void {
    const { hub, process } = this.#node;
    this.#isOpen = false;
    process.deliver(() => {
      if (this.#watcher !== null) hub.close(this.#watcher);
    });
  }

  onWatcherReady(watcher: Watcher): void {
    if (this.#isDeliveryScheduled) return;
    this.#isDeliveryScheduled = true;
    const { scheduler, process } = this.#node;
    scheduler.schedule(1 + this.#readUs(), () => process.deliver(() => this.#deliver(watcher)));
  }

  #open(request: WatchRequest): void {
    const { hub, machine } = this.#node;
    // As in the daemon, watches need old values. The store keeps those only once its `level` is at
    // least 2.
    if (!this.#isOpen || machine.level < 2) return;
    this.#watcher = hub.open(request, this);
    if (this.#watcher === null) this.onCompacted(machine.compactRevision);
    else this.onOpened(this.#watcher.revision);
  }

  #deliver(watcher: Watcher): void {
    this.#isDeliveryScheduled = false;
    if (!this.#isOpen) return;
    const { hub, machine } = this.#node;
    const message = hub.next(watcher);
    if (message === "compacted") this.onCompacted(machine.compactRevision);
    else if (message !== null) this.onMessage(message, machine.compactRevision);
  }
}
