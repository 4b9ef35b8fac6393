import { Code, EtcdError } from "@quorate/wire/etcd";
import type { Reservation, Shortfall } from "../../budget/account.ts";
import { timedOut } from "./errors.ts";
import type { Call } from "./rpc.ts";

/** A reply up to this size needs no reservation, because a connection may always hold that much. */
export const UNRESERVED_MAX_BYTES = 2048;

/**
 * For a reply whose size is known only once it has been read. `read` reports the size so far to `fits`,
 * and returns null if that fails. It runs again once there is room. @throws EtcdError
 */
export async function readWithinBudget<Reply>(
  call: Call,
  read: (fits: (bytes: number) => boolean) => Promise<Reply | null>,
): Promise<Reply> {
  const memory = new ReplyMemory(call);
  let neededBytes = 0;
  const fits = (bytes: number): boolean => {
    neededBytes = bytes;
    return bytes <= UNRESERVED_MAX_BYTES || memory.tryHold(bytes);
  };
  try {
    for (;;) {
      const reply = await read(fits);
      if (reply !== null) return reply;
      await memory.wait(neededBytes);
    }
  } finally {
    // The transport charges the encoded reply in this event loop iteration.
    memory.release();
  }
}

/** The part of the node's memory budget that one reply holds while it is built and sent. */
export class ReplyMemory {
  readonly #call: Call;
  #reservation: Reservation | null = null;
  #heldBytes = 0;

  constructor(call: Call) {
    this.#call = call;
  }

  /** Holds at least `bytes` in all, unless it would have to wait. */
  tryHold(bytes: number): boolean {
    if (bytes <= this.#heldBytes) return true;
    if (this.#reservation === null) {
      this.#reservation = this.#call.account.reserve("replies", bytes, () => undefined);
      if (this.#reservation.isGranted) this.#heldBytes = bytes;
      else this.release();
    } else if (this.#call.account.hasRoom("replies", bytes - this.#heldBytes)) {
      this.resize(bytes);
    }
    return bytes <= this.#heldBytes;
  }

  /**
   * Releases the reservation, and waits for `bytes`. After a refusal it waits again if `progress`
   * has changed, which shows that earlier replies are being read, unless `bytes` would not fit even
   * without them.
   * @throws EtcdError
   */
  async wait(bytes: number, progress: () => number = () => 0): Promise<void> {
    const call = this.#call;
    for (;;) {
      this.release();
      const before = progress();
      const { promise, resolve } = Promise.withResolvers<Shortfall | null>();
      this.#reservation = call.account.reserve("replies", bytes, resolve);
      if (this.#reservation.isGranted) resolve(null);
      const stopListening = call.onEnd(() => resolve(null));
      const shortfall = await promise;
      stopListening();
      if (call.isEnded) throw timedOut();
      if (shortfall === null) break;
      const isTooLarge = shortfall.code === "tooLarge";
      if (bytes <= call.account.attainableBytes && progress() !== before) continue;
      // Clients retry a `ResourceExhausted`.
      const code = isTooLarge ? Code.invalidArgument : Code.resourceExhausted;
      throw new EtcdError(code, `quorate: ${shortfall.message}`);
    }
    this.#heldBytes = bytes;
  }

  /** Changes what it holds to what is really in use. */
  resize(bytes: number): void {
    this.#heldBytes = bytes;
    this.#reservation?.resize(bytes);
  }

  release(): void {
    this.#reservation?.release();
    this.#reservation = null;
    this.#heldBytes = 0;
  }
}
