import type { ClientRequest } from "@quorate/wire";
import type { KvStateMachine } from "../../kv/kv-state-machine.ts";
import type { Clock } from "../../ports/clock.ts";
import type { RequestContext } from "../request-context.ts";
import { TurnQueue } from "../turn-queue.ts";
import { isScan } from "../request-traits.ts";

type Connection = Pick<RequestContext, "whenWritable">;

/**
 * Limits the scans of one event loop iteration. A front end paces reads by the size of their replies,
 * but a count or a filter scans much and replies little, and hundreds can become ready together.
 */
export class ReadPacer {
  readonly #store: Pick<KvStateMachine, "work">;
  readonly #turns: TurnQueue;

  constructor(store: Pick<KvStateMachine, "work">, clock: Pick<Clock, "soon">) {
    this.#store = store;
    this.#turns = new TurnQueue(clock);
  }

  /**
   * Like the connection's `whenWritable`, but a scan also waits for an event loop iteration with
   * work budget left.
   */
  whenReadable(request: ClientRequest, connection: Connection, read: () => void): void {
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
      if (!this.#turns.hasBudget(hasWaited)) {
        this.#turns.add(connection, () => this.#tryScan(request, connection, read, true));
        return;
      }
      const { work } = this.#store;
      read();
      this.#turns.charge(this.#store.work - work);
    });
  }
}
