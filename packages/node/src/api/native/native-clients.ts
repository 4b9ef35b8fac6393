import type { Connection, UnauthenticatedLimits } from "@quorate/wire/net";
import { ConnectionError } from "@quorate/wire/net";
import type { MemoryBudget } from "../../budget/memory-budget.ts";
import { hasMemoryToConnect, PortClients } from "../../budget/port-clients.ts";
import type { Owner } from "../../budget/shares.ts";
import { connectionBytes, unauthenticatedLimits } from "../../budget/socket-sizes.ts";
import type { Clock } from "../../ports/clock.ts";
import type { Refusal } from "../../service/refusal.ts";
import { ClientMemory } from "./client-memory.ts";
import { ReadScheduler } from "./read-scheduler.ts";

/**
 * The resources that all clients of the native port share: connection slots, the memory budget, and
 * event loop time.
 */
export class NativeClients {
  readonly readScheduler: ReadScheduler;
  readonly #budget: MemoryBudget;
  readonly #clock: Clock;
  readonly #connectionSlots: PortClients;

  constructor(budget: MemoryBudget, clock: Clock, connectionsMax: number) {
    this.readScheduler = new ReadScheduler(clock);
    this.#budget = budget;
    this.#clock = clock;
    this.#connectionSlots = new PortClients(connectionsMax);
  }

  limits(hasTls: boolean): UnauthenticatedLimits {
    return unauthenticatedLimits(this.#budget, hasTls);
  }

  /**
   * Whether there is capacity for another connection. `owner` is the user or host that the
   * connection would count against.
   */
  hasCapacityFor(owner: Owner, isEncrypted: boolean): boolean {
    const bytes = connectionBytes(isEncrypted);
    return this.#connectionSlots.admits(owner) && hasMemoryToConnect(this.#budget, owner, bytes);
  }

  /**
   * Checks whether a connection may count against `newOwner` instead of `oldOwner`, as happens at a
   * login. The new owner needs a connection slot and memory, as for a new connection.
   * `isForwardingLink` means that another node forwards requests over this connection, in which
   * case only memory is checked. Returns the refusal, or null if the change is allowed.
   */
  checkOwnerChange(
    oldOwner: Owner,
    newOwner: Owner,
    isEncrypted: boolean,
    isForwardingLink: boolean,
  ): Refusal | null {
    if (oldOwner.name === newOwner.name) return null;
    const hasCapacity = isForwardingLink
      ? hasMemoryToConnect(this.#budget, newOwner, connectionBytes(isEncrypted), true)
      : this.hasCapacityFor(newOwner, isEncrypted);
    if (hasCapacity) return null;
    const message = `the node has no room for another connection of ${newOwner.name}: close some connections, or use another node`;
    return { code: "overloaded", message };
  }

  /**
   * Registers a connection. Until it closes, it takes a connection slot, and its memory is charged
   * to `owner`.
   */
  add(connection: Connection, owner: Owner): ClientMemory {
    const memory = new ClientMemory(
      { connection, budget: this.#budget, clock: this.#clock },
      owner,
    );
    const message = "the port is full, and this user holds the most connections";
    const client = {
      currentOwner: () => memory.account.owner,
      disconnect: () =>
        connection.destroy(new ConnectionError("overflow", connection.remoteAddress, { message })),
    };
    connection.onceClosed(() => {
      this.#connectionSlots.remove(client);
      memory.close();
    });
    this.#connectionSlots.add(client);
    return memory;
  }
}
