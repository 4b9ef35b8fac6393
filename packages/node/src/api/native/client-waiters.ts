import type { ClientRequest, RequestId } from "@quorate/wire";
import type { Refusal } from "../../service/refusal.ts";
import type { CallerMemory } from "../../service/request-context.ts";
import { pendingBytes } from "../../service/request-traits.ts";

export function isLongPoll(request: ClientRequest): boolean {
  return request.type === "Query" && request.waitMs > 0;
}

/**
 * Tracks one connection's long polls: queries that wait for the application's state to change. Like
 * watches, they are limited only by the memory budget.
 * Counting them as pending requests could cause a deadlock. The node stops reading from a
 * connection that has too many pending requests, and the next unread request may be the very
 * command that the queries wait for.
 */
export class ClientWaiters {
  readonly #memory: CallerMemory;
  readonly #waiters = new Map<RequestId, { isCancelled: boolean; onCancel?: () => void }>();

  constructor(memory: CallerMemory) {
    this.#memory = memory;
  }

  /**
   * Charges the request to the memory budget until {@link end} is called, or returns why it is
   * refused.
   */
  admit(request: ClientRequest): Refusal | null {
    if (this.#waiters.has(request.requestId)) {
      return { code: "invalid", message: "another waiting query has this request id" };
    }
    const refusal = this.#memory.tryCharge("waiters", pendingBytes(request));
    if (refusal === null) this.#waiters.set(request.requestId, { isCancelled: false });
    return refusal;
  }

  end(request: ClientRequest): void {
    if (this.#waiters.delete(request.requestId)) {
      this.#memory.release("waiters", pendingBytes(request));
    }
  }

  onCancel(requestId: RequestId, listener: () => void): void {
    const waiter = this.#waiters.get(requestId);
    if (waiter?.isCancelled === false) waiter.onCancel = listener;
    else listener();
  }

  cancel(requestId: RequestId): void {
    const waiter = this.#waiters.get(requestId);
    if (waiter === undefined) return;
    waiter.isCancelled = true;
    waiter.onCancel?.();
  }

  close(): void {
    for (const requestId of this.#waiters.keys()) this.cancel(requestId);
  }
}
