import type { Timer } from "../ports/clock.ts";
import type { Forwarder } from "../service/forwarding/forwarder.ts";
import type { ServiceDependencies } from "../service/member-parts.ts";
import type { RequestContext } from "../service/request-context.ts";

/** Longer than the storage's retry, so that a brief shortage causes no election. */
const ATTEMPT_INTERVAL_MS = 1000;

interface Dependencies extends ServiceDependencies {
  readonly forwarder: Forwarder;
}

/**
 * Transfers leadership to a voter that can write, away from a full disk or from an application that is
 * loading a snapshot. Such a member has the whole log and can be elected, but serves nothing.
 *
 * The core yields only if a write of the log hangs. But a checkpoint or a snapshot can be the first
 * to find the disk full. The leader then refuses writes, so none ever hangs. If every voter is full,
 * the leader stays: it still serves reads, and an election might not fit on the disks.
 */
export class UnfitLeaderHandOver {
  readonly #node: Dependencies;
  readonly #context: RequestContext;
  #timer: Timer | null = null;
  #attempts = 0;
  #isStopped = false;

  constructor(node: Dependencies) {
    const { nodeId: name, address } = node.identity;
    this.#node = node;
    // A member vouches for the caller of a forwarded request, and an anonymous one gets no status.
    const principal = { kind: "admin" } as const;
    this.#context = {
      caller: { name, address, isEncrypted: true, principal, node: null, via: null },
      sharesEntries: false,
      allowsForwarding: false,
      onLineage: () => undefined,
      whenWritable: (_request, build) => build(),
      hold: () => () => undefined,
    };
  }

  /** Cheap enough to call after every step. */
  check(): void {
    if (this.#timer !== null || !this.#isNeeded()) return;
    this.#timer = this.#node.clock.after(ATTEMPT_INTERVAL_MS, () => {
      this.#timer = null;
      this.#tryNextVoter();
      this.check();
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #isNeeded(): boolean {
    const { driver, disk, store } = this.#node;
    if (this.#isStopped || driver.live.role !== "leader") return false;
    return disk.state() === "full" || store.isLoading;
  }

  /** The voters take turns, so one that cannot win an election does not block the others. */
  #tryNextVoter(): void {
    const { forwarder, driver } = this.#node;
    if (!this.#isNeeded()) return forwarder.release(this.#context);
    const { peers, configuration, transferTarget } = driver.view();
    // The next voter would lose its turn, because a second transfer is refused.
    if (transferTarget !== null) return;
    const voters = peers.filter(
      ({ id, recentlyActive }) => recentlyActive && configuration.voters.includes(id),
    );
    const target = voters[this.#attempts++ % voters.length]?.id;
    if (target === undefined) return;
    forwarder.forward(target, { type: "Status", requestId: 0 }, this.#context, (reply) => {
      const canWrite =
        "type" in reply && reply.type === "StatusReply" && reply.status.storageState === "ok";
      if (canWrite && this.#isNeeded()) driver.transferLeadership(target, () => undefined);
    });
  }
}
