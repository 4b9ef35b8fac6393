import { Code, EtcdError } from "@quorate/wire/etcd";
import type { Reservation, MemoryRefusal } from "../../budget/account.ts";
import { timedOutError } from "./errors.ts";
import type { Call } from "./rpc.ts";

/**
 * A reply up to this size is built without reserving memory from the node's budget. Every
 * connection is always allowed at least this much memory.
 */
export const UNRESERVED_MAX_BYTES = 2048;

/**
 * Builds a reply whose size is not known in advance, within the memory budget. As `read` collects
 * data, it must call `fitsBudget` with the size so far. If `fitsBudget` returns false, `read` must
 * give up and return null. `read` is then called again, once that much memory has been reserved.
 * @throws EtcdError
 */
export async function readWithinBudget<Reply>(
  call: Call,
  read: (fitsBudget: (bytes: number) => boolean) => Promise<Reply | null>,
): Promise<Reply> {
  const memory = new ReplyMemory(call);
  let neededBytes = 0;
  const fitsBudget = (bytes: number): boolean => {
    neededBytes = bytes;
    return bytes <= UNRESERVED_MAX_BYTES || memory.tryReserve(bytes);
  };
  try {
    for (;;) {
      const reply = await read(fitsBudget);
      if (reply !== null) return reply;
      await memory.awaitReservation(neededBytes);
    }
  } finally {
    // Safe to release: the transport charges the encoded reply to the budget in this same event
    // loop iteration.
    memory.release();
  }
}

/** The part of the node's memory budget that one reply holds while it is built and sent. */
export class ReplyMemory {
  readonly #call: Call;
  #reservation: Reservation | null = null;
  #reservedBytes = 0;

  constructor(call: Call) {
    this.#call = call;
  }

  /** Grows the reservation to `bytes` in total. Returns false if that memory is not available now. */
  tryReserve(bytes: number): boolean {
    if (bytes <= this.#reservedBytes) return true;
    if (this.#reservation === null) {
      this.#reservation = this.#call.account.reserve("replies", bytes, () => undefined);
      if (this.#reservation.isGranted) this.#reservedBytes = bytes;
      else this.release();
    } else if (this.#call.account.hasRoom("replies", bytes - this.#reservedBytes)) {
      this.resize(bytes);
    }
    return bytes <= this.#reservedBytes;
  }

  /**
   * Releases the reservation, and waits for a new one of `bytes`.
   *
   * The budget may refuse because replies that the client has not read yet still occupy memory. If
   * the client has read some data during the wait, this method tries again. It gives up if `bytes`
   * would not fit even after all requests and replies were freed.
   *
   * @param clientReadProgress - returns a counter that changes whenever the client reads
   * @throws EtcdError
   */
  async awaitReservation(bytes: number, clientReadProgress: () => number = () => 0): Promise<void> {
    const call = this.#call;
    for (;;) {
      this.release();
      const progressBefore = clientReadProgress();
      const { promise, resolve } = Promise.withResolvers<MemoryRefusal | null>();
      this.#reservation = call.account.reserve("replies", bytes, resolve);
      if (this.#reservation.isGranted) resolve(null);
      const stopListening = call.onEnd(() => resolve(null));
      const refusal = await promise;
      stopListening();
      if (call.isEnded) throw timedOutError();
      if (refusal === null) break;
      const isTooLarge = refusal.code === "tooLarge";
      if (bytes <= call.account.attainableBytes && clientReadProgress() !== progressBefore) {
        continue;
      }
      // Clients retry after `ResourceExhausted`, so a reply that can never fit gets another code.
      const code = isTooLarge ? Code.invalidArgument : Code.resourceExhausted;
      throw new EtcdError(code, `quorate: ${refusal.message}`);
    }
    this.#reservedBytes = bytes;
  }

  /** Adjusts the reservation to the bytes actually in use. */
  resize(bytes: number): void {
    this.#reservedBytes = bytes;
    this.#reservation?.resize(bytes);
  }

  release(): void {
    this.#reservation?.release();
    this.#reservation = null;
    this.#reservedBytes = 0;
  }
}
