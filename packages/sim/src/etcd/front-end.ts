import type { SessionOperation } from "@quorate/wire";
import { Backend } from "@quorate/node/internal/api/etcd/backend";
import type { Handlers } from "@quorate/node/internal/api/etcd/rpc";
import { createHandlers } from "@quorate/node/internal/api/etcd/services/index";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import type { ServingNode } from "../machine/node-settings.ts";
import { SimConnection } from "./sim-call.ts";

/**
 * Wraps one process's real etcd front end (its etcd API server), and tracks its calls for the
 * checkers.
 */
export class FrontEnd {
  readonly node: ServingNode;
  /**
   * The revision of the newest write that this front end has acknowledged. Its serializable reads
   * must include that write.
   */
  lastAckedRevision = 0;
  /** Calls whose handler has not returned yet. */
  openCalls = 0;
  readonly #handlers: Partial<Handlers>;
  /** Counts the writes since the front end was last idle (had no open call). */
  #busyPeriod = { writes: 0 };

  constructor(node: ServingNode) {
    this.node = node;
    this.#handlers = createHandlers(new Backend(node.assembly.etcdDependencies()));
  }

  connect(client: string): SimConnection {
    return new SimConnection(this.node, this.#handlers, client);
  }

  async serve(call: () => Promise<void>): Promise<void> {
    if (this.openCalls++ === 0) this.#busyPeriod = { writes: 0 };
    await call();
    this.openCalls -= 1;
  }

  /**
   * Counts a write, and returns a function that checks for leaked session slots. The front end
   * deduplicates retries with a client session, in which each write in flight occupies one slot (a
   * serial number). An idle front end must have released all slots. So if more slots are occupied
   * than there were writes since it was last idle, one has leaked.
   */
  beginWrite(): (session: SessionOperation | null) => void {
    const period = this.#busyPeriod;
    period.writes += 1;
    return (session) => {
      const heldSlots = session === null ? 0 : session.serial - session.ackedBelow;
      requireInvariant(
        heldSlots < period.writes,
        "Nothing Leaks",
        () =>
          `${this.node.id} holds ${heldSlots + 1} slots of a session for ${period.writes} writes`,
      );
    };
  }
}
