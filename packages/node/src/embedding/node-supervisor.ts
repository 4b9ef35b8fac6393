import type { NodeStatus } from "@quorate/client/lib";
import type { QuorateServer } from "../server/server.ts";

/**
 * How to restart a node after `quorate recover` has sealed it. Sealing stops the node and sets its
 * data aside, so that the cluster can recover from a lost quorum.
 */
interface RestartOptions {
  /** Resolves once the node is a member again. */
  readonly launch: (signal: AbortSignal) => Promise<QuorateServer>;
  readonly onFailure: (error: Error) => void;
}

/** Keeps an embedded node usable across a recovery, which stops its server and starts a new one. */
export class NodeSupervisor {
  readonly #stopController = new AbortController();
  readonly #restartOptions: RestartOptions;
  /**
   * The running server. During a restart it is the stopped server's last status instead, so that
   * the old store can be garbage-collected.
   */
  #serverOrLastStatus: QuorateServer | NodeStatus;
  #restarting: Promise<void> | null = null;
  #failure: Error | null = null;

  constructor(initialServer: QuorateServer, restart: RestartOptions) {
    this.#serverOrLastStatus = initialServer;
    this.#restartOptions = restart;
  }

  /** Null while the node is sealed. */
  get server(): QuorateServer | null {
    return "stop" in this.#serverOrLastStatus ? this.#serverOrLastStatus : null;
  }

  get failure(): Error | null {
    return this.#failure ?? this.server?.failure ?? null;
  }

  status(): NodeStatus {
    return "stop" in this.#serverOrLastStatus
      ? this.#serverOrLastStatus.status()
      : this.#serverOrLastStatus;
  }

  /** Call once the server has stopped because it was sealed. */
  restart(): void {
    const { launch, onFailure } = this.#restartOptions;
    const { signal } = this.#stopController;
    if (signal.aborted) return;
    const lastStatus = this.status();
    const text = "has stopped serving for a recovery that has not finished: run quorate recover";
    const waiting = { reason: "init", text, name: lastStatus.nodeId, initialCluster: [] } as const;
    this.#serverOrLastStatus = {
      ...lastStatus,
      leaderId: null,
      waiting: { ...waiting, reservation: null, isSealed: true },
    };
    this.#restarting = launch(signal).then(
      (server) => void (this.#serverOrLastStatus = server),
      (error: Error) => {
        if (error === signal.reason) return;
        this.#failure = error;
        setImmediate(onFailure, error);
      },
    );
  }

  async stop(): Promise<void> {
    this.#stopController.abort();
    await this.#restarting;
    await this.server?.stop();
  }
}
