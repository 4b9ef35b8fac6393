import type { Readable } from "node:stream";
import type { Message, MethodName } from "@quorate/wire/etcd";
import type { Account, Reservation, Shortfall } from "../../../../budget/account.ts";
import type { User } from "../../../../budget/pool.ts";
import type { MemoryUse } from "../../../../budget/shares.ts";
import type { Clock } from "../../../../ports/clock.ts";
import { MemoryCharge, ShortfallError } from "../../memory-charge.ts";
import type { ApiConnection } from "../api-connection.ts";
import { isEssential, requestMemoryBytes } from "./call-costs.ts";
import type { Framing } from "../encoding/framing.ts";
import { HeldRequest } from "./held-request.ts";
import { RequestBody } from "./request-body.ts";
import { SMALL_REQUEST_BYTES, WINDOWS } from "../limits.ts";
import { countFields, malformed } from "../encoding/message-scan.ts";
import type { Job } from "../job-scheduler.ts";

export type { Framing };

/**
 * Large requests are called uploads. Each user has a counter that grows as chunks of that user's
 * uploads arrive. A request that is waiting for memory keeps waiting while its user's counter
 * grows, because those uploads will finish and free their memory.
 */
const uploadProgress = new WeakMap<User, number>();

export interface RequestReceiver {
  readonly name: MethodName;
  readonly connection: ApiConnection;
  readonly account: Account;
  readonly clock: Clock;
  readonly requestType: Message<unknown>;
  readonly maxTxnOps: number;
  /** Whether the call carries a stream of requests instead of exactly one. */
  readonly isBidirectional: boolean;
  /**
   * The category of the memory budget that a request is charged to once it has been delivered:
   * `waiters` for a call that waits for a lock, `pending` for an ordinary call.
   */
  readonly requestMemoryUse: MemoryUse;
  /**
   * `held` includes the request's share of the memory budget. The receiver must release that share
   * when it is done with the request.
   */
  onRequest(request: unknown, held: HeldRequest): void;
  onInputEnd(): void;
  fail(error: unknown): void;
}

/**
 * Reads the requests of one call, with backpressure from its handler, its connection and the memory
 * budget. Each request is received, scanned to count its fields, charged to the budget, decoded and
 * delivered. Other work may run between these stages.
 */
export class RequestReader implements Job {
  readonly #body: RequestBody;
  readonly #framing: Framing;
  readonly #receiver: RequestReceiver;
  /** The charge for buffered input that {@link #held} does not already cover. */
  readonly #bufferedInputCharge = new MemoryCharge();
  /**
   * What the request being read holds: its share of the memory budget and, if it is large, a permit
   * under the connection's limit on large requests.
   */
  #held: HeldRequest | null = null;
  #message: Buffer | null = null;
  /** The total memory that the current message needs, or 0 until it has been scanned. */
  #neededBytes = 0;
  #request: unknown = null;
  #reservation: Reservation | null = null;
  #isPaused = true;
  /** Whether the buffered bytes do not yet make up a whole message. */
  #needsInput = true;
  #isReading = false;
  #isInflating = false;
  #isStopped = false;
  #hasInputEnded = false;

  /** The reader starts paused. */
  constructor(input: Readable, framing: Framing, receiver: RequestReceiver) {
    this.#framing = framing;
    this.#receiver = receiver;
    this.#body = new RequestBody(input, (chunk) => this.#onChunk(chunk));
    input.on("end", () => {
      this.#hasInputEnded = true;
      this.#needsInput = false;
      this.resume();
    });
    const bufferedInput = this.#body.takeBuffered();
    if (bufferedInput !== null) this.#onChunk(bufferedInput);
  }

  setPaused(isPaused: boolean): void {
    if (isPaused === this.#isPaused) return;
    this.#isPaused = isPaused;
    this.resume();
  }

  /** Discards the rest of the input. */
  stop(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#reservation?.release();
    if (!this.#isInflating) this.#held?.close();
    this.#bufferedInputCharge.release();
    this.#framing.clear();
    this.#message = null;
    this.#request = null;
    this.#body.setFlowing(true);
  }

  resume(): void {
    if (this.#isStopped || this.#isReading) return;
    this.#isReading = true;
    try {
      while (this.#canContinue() && this.#receiver.connection.mayRunNow(this)) this.#step();
    } catch (error) {
      this.#receiver.fail(error);
      this.stop();
    }
    this.#isReading = false;
    if (!this.#isStopped) this.#applyBackpressure();
  }

  #onChunk(chunk: Buffer): void {
    this.#receiver.connection.noteBodyChunk(chunk.length);
    if (this.#isStopped || chunk.length === 0) return;
    this.#framing.push(chunk);
    this.#needsInput = false;
    this.#receiver.account.noteProgress();
    this.resume();
  }

  #canContinue(): boolean {
    const isWaiting = this.#reservation !== null || this.#held?.permit?.isGranted === false;
    return !(
      this.#isStopped ||
      this.#isPaused ||
      this.#needsInput ||
      this.#isInflating ||
      isWaiting
    );
  }

  /** A small request goes through all stages in one step. */
  #step(): void {
    const held = (this.#held ??= new HeldRequest());
    if (this.#message === null) {
      this.#receive(held);
      if (this.#message === null || held.permit !== null) return;
    }
    if (this.#request === null) {
      if (!this.#charge(held, this.#message)) return;
      this.#request = this.#parse((message) => this.#receiver.requestType.decode(message));
      if (held.messageBytes > SMALL_REQUEST_BYTES) return;
    }
    const request = this.#request;
    this.#held = null;
    this.#message = null;
    this.#request = null;
    this.#neededBytes = 0;
    this.#receiver.onRequest(request, held);
  }

  /** A large message is read only once it has a permit and its memory. */
  #receive(held: HeldRequest): void {
    const { connection, account, name } = this.#receiver;
    const framing = this.#framing;
    framing.isAnonymous = account.owner.kind === "stranger" || name === "Authenticate";
    const expectedBytes = framing.expectedBytes();
    if (expectedBytes > SMALL_REQUEST_BYTES && held.bytes === 0) {
      held.permit ??= connection.largeRequests.acquire(expectedBytes, () => this.resume());
      // Reserve for 16 fields, which covers most requests, so that they need not wait for memory
      // again after the scan.
      const bytes = requestMemoryBytes(expectedBytes, 16);
      if (!held.permit.isGranted || !this.#reserve(held, "requests", bytes)) return;
    }
    if (held.permit !== null) {
      uploadProgress.set(account.user, (uploadProgress.get(account.user) ?? 0) + 1);
    }
    const message = framing.next() ?? (this.#hasInputEnded ? framing.finish() : null);
    if (message instanceof Promise) {
      void this.#awaitInflated(held, message);
    } else if (message !== null) {
      this.#accept(held, message);
    } else if (this.#hasInputEnded) {
      this.stop();
      this.#receiver.onInputEnd();
    } else {
      this.#needsInput = true;
      held.startSlowTimer(this.#receiver.clock);
    }
  }

  /** Decompression cannot be cancelled, so its memory stays charged even if the client disconnects. */
  async #awaitInflated(held: HeldRequest, message: Promise<Buffer>): Promise<void> {
    this.#isInflating = true;
    held.set(this.#receiver.account, "pending", held.bytes);
    try {
      this.#accept(held, await message);
    } catch (error) {
      this.#receiver.fail(error);
    }
    this.#isInflating = false;
    if (!this.#isStopped) return this.resume();
    this.#message = null;
    held.close();
  }

  #accept(held: HeldRequest, message: Buffer): void {
    this.#message = message;
    held.messageBytes = message.length;
    held.permit?.shrink(message.length > SMALL_REQUEST_BYTES ? message.length : 0);
  }

  /**
   * Charges the memory that the decoded message will take. Returns false if the reader must wait
   * for it.
   */
  #charge(held: HeldRequest, message: Buffer): boolean {
    const { account, name, requestType, requestMemoryUse, isBidirectional } = this.#receiver;
    const bytes = (this.#neededBytes ||= requestMemoryBytes(
      message.length,
      countFields(requestType, message, this.#receiver.maxTxnOps),
    ));
    if (bytes > held.bytes && !account.hasRoom("pending", bytes - held.bytes)) {
      const isSmall = message.length <= SMALL_REQUEST_BYTES;
      const mayUseEmergencyMemory = isSmall && this.#parse((small) => isEssential(name, small));
      held.release();
      held.setUploader(null);
      if (isSmall && !isBidirectional) {
        // Fail instead of waiting: a waiting call would hold about as much memory as its small
        // request needs.
        const shortfall = held.trySet(account, "pending", bytes, mayUseEmergencyMemory);
        if (shortfall !== null) throw new ShortfallError(shortfall);
      } else if (!this.#reserve(held, "pending", bytes, mayUseEmergencyMemory)) {
        return false;
      }
    }
    if (requestMemoryUse === "waiters" && message.length > SMALL_REQUEST_BYTES) {
      // A lock request may be held indefinitely, so check that it leaves memory for its user's
      // other requests.
      const shortfall = held.trySet(account, requestMemoryUse, bytes);
      if (shortfall !== null) throw new ShortfallError(shortfall);
    }
    held.set(account, requestMemoryUse, bytes);
    // Count the upload again at its real size, because the size of a compressed request was only an
    // estimate.
    if (held.permit !== null && requestMemoryUse === "pending") held.setUploader(account.user);
    return true;
  }

  /**
   * Reserves `bytes` of memory for the request. Returns false if the reader must wait. If the wait
   * succeeds, the memory is charged to `held`. Otherwise the call fails or, on a stream, the reader
   * asks again.
   */
  #reserve(
    held: HeldRequest,
    use: MemoryUse,
    bytes: number,
    mayUseEmergencyMemory = false,
  ): boolean {
    const { account, connection, isBidirectional, requestMemoryUse } = this.#receiver;
    // Lock waits and stream requests do not count towards the user's limit on uploads: they may be
    // held for long, and would block other requests.
    const isUpload = requestMemoryUse === "pending";
    let latestProgress = uploadProgress.get(account.user);
    const keepsWaiting = (): boolean => {
      const previousProgress = latestProgress;
      latestProgress = uploadProgress.get(account.user);
      return (
        latestProgress !== previousProgress ||
        // Earlier uploads were fully received, and will free their memory when they finish, at
        // worst after an election.
        (account.user.uploadBytes > 0 && account.user.usage.pending > 0) ||
        // There is enough memory now, because other waiting requests were just refused and freed
        // their buffers.
        account.hasRoom(use, bytes)
      );
    };
    const settle = (shortfall: Shortfall | null): void => {
      reservation.release();
      this.#reservation = null;
      if (shortfall === null) {
        held.set(account, "requests", bytes);
        if (isUpload) held.setUploader(account.user);
        if (bytes > 2 * WINDOWS.narrowBytes) connection.limits?.noteLargeRequest(account);
        return;
      }
      // On a bidirectional stream, ask for the memory again instead of failing. Waiting is safe,
      // because backpressure stops the client meanwhile. A failure would end all of the stream's
      // watches or lease renewals.
      if (shortfall.code === "overloaded" && isBidirectional && !account.isClosed) return;
      this.#receiver.fail(new ShortfallError(shortfall));
    };
    const done = (shortfall: Shortfall | null): void => {
      settle(shortfall);
      this.resume();
    };
    const need = { use, bytes, isEssential: mayUseEmergencyMemory, isUpload, keepsWaiting };
    const reservation = account.reserveFor(need, done);
    this.#reservation = reservation;
    if (reservation.isGranted) settle(null);
    return this.#reservation === null;
  }

  #parse<Result>(read: (message: Buffer) => Result): Result {
    try {
      return read(this.#message as Buffer);
    } catch (cause) {
      throw malformed(cause instanceof Error ? cause.message : "", cause);
    }
  }

  /** Applies backpressure, and charges what is buffered. */
  #applyBackpressure(): void {
    const bytes = this.#framing.retain() + (this.#message?.length ?? 0);
    const uncoveredBytes = Math.max(0, bytes - (this.#held?.bytes ?? 0));
    this.#bufferedInputCharge.set(this.#receiver.account, "requests", uncoveredBytes);
    if (uncoveredBytes > 0) this.#receiver.connection.limits?.noteBuffered(this.#receiver.account);
    this.#body.setFlowing(this.#needsInput && !this.#isPaused);
  }
}
