import type { ClientRequest } from "@quorate/wire";
import type { KvStateMachine } from "../../kv/kv-state-machine.ts";
import type { Clock } from "../../ports/clock.ts";
import type { RequestContext } from "../request-context.ts";
import { TurnQueue } from "../turn-queue.ts";
import { isScan } from "../request-traits.ts";

type Connection = Pick<RequestContext, "whenWritable">;

/**
 * Limits how many keys reads may scan in one event loop iteration (its work budget). The API
 * servers already apply backpressure by reply size, but that is not enough. A count or a filtered
 * read can scan many keys for a small reply, and hundreds of such reads can become ready together.
 */
export class ReadPacer {
  readonly #store: Pick<KvStateMachine, "work">;
  readonly #scanQueue: TurnQueue;

  constructor(store: Pick<KvStateMachine, "work">, clock: Pick<Clock, "soon">) {
    this.#store = store;
    this.#scanQueue = new TurnQueue(clock);
  }

  /**
   * Calls `read` once the connection can take a reply. If the request scans a range, it also waits
   * for an event loop iteration that has work budget left.
   */
  scheduleRead(request: ClientRequest, connection: Connection, read: () => void): void {
    if (isScan(request)) this.#tryScan(request, connection, read, false);
    else connection.whenWritable(request, read);
  }

  /**
   * A scan that has waited for work budget calls `whenWritable` again, because the connection may
   * be congested by now.
   */
  #tryScan(
    request: ClientRequest,
    connection: Connection,
    read: () => void,
    hasWaited: boolean,
  ): void {
    connection.whenWritable(request, () => {
      if (!this.#scanQueue.hasBudget(hasWaited)) {
        this.#scanQueue.add(connection, () => this.#tryScan(request, connection, read, true));
        return;
      }
      const { work } = this.#store;
      read();
      this.#scanQueue.charge(this.#store.work - work);
    });
  }
}
