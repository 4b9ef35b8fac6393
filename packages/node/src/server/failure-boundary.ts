import { asError } from "@quorate/wire/text";
import type { Clock, Timer } from "../ports/clock.ts";
import type { Storage } from "../ports/storage.ts";
import type { Transport } from "../ports/transport.ts";

/**
 * Catches the exceptions of a node that is embedded in another program. A standalone node exits on
 * an uncaught exception. An embedding program may instead handle `uncaughtException` and keep
 * running, which would leave the node working with partly updated state.
 */
export class FailureBoundary {
  /**
   * A clock that passes exceptions from its callbacks to `onError`. {@link FailureBoundary.close}
   * cancels its timers.
   */
  readonly clock: Clock;
  readonly #onError: (error: Error) => void;
  readonly #timers = new Set<Timer>();
  #isClosed = false;

  constructor(clock: Clock, onError: (error: Error) => void) {
    this.#onError = onError;
    this.clock = {
      nowMs: () => clock.nowMs(),
      soon: (fn) => clock.soon(() => this.run(fn)),
      after: (delayMs, fn) => this.#startTrackedTimer(clock, delayMs, fn),
    };
  }

  /**
   * Runs `fn` and returns its result. If `fn` throws, passes the exception to `onError` and returns
   * null.
   */
  run<Result>(fn: () => Result): Result | null {
    try {
      return fn();
    } catch (error) {
      this.#onError(asError(error));
      return null;
    }
  }

  /** Wraps the storage and the transport, so that exceptions from their callbacks go to `onError`. */
  wrap({ storage, transport }: DriverPorts): DriverPorts {
    return {
      storage: {
        get recovered() {
          return storage.recovered;
        },
        persist: (batch, done) => storage.persist(batch, () => this.run(done)),
        readEntries: (fromIndex, toIndex, done) =>
          storage.readEntries(fromIndex, toIndex, (result) => this.run(() => done(result))),
        sizeBytes: () => storage.sizeBytes(),
        close: () => storage.close(),
      },
      transport: {
        start: (handlers) =>
          transport.start({
            onMessage: (from, message) => this.run(() => handlers.onMessage(from, message)),
            onBatchEnd: () => this.run(() => handlers.onBatchEnd()),
            onPeerConnected: (peer) => this.run(() => handlers.onPeerConnected(peer)),
            onPeerDown: (peer, refused) => this.run(() => handlers.onPeerDown(peer, refused)),
          }),
        send: (to, message) => transport.send(to, message),
        sendBulk: (to, message) => transport.sendBulk(to, message),
        isDelivering: (to) => transport.isDelivering?.(to) === true,
        isCongested: (peer) => transport.isCongested?.(peer) === true,
        flush: () => transport.flush(),
        close: () => transport.close(),
      } satisfies Required<Transport>,
    };
  }

  /** Cancels all timers, so that a stopped node does not keep the process alive. */
  close(): void {
    this.#isClosed = true;
    for (const timer of this.#timers) timer.cancel();
    this.#timers.clear();
  }

  #startTrackedTimer(clock: Clock, delayMs: number, fn: () => void): Timer {
    if (this.#isClosed) return { cancel: () => undefined };
    const timer = clock.after(delayMs, () => {
      this.#timers.delete(timer);
      this.run(fn);
    });
    this.#timers.add(timer);
    return {
      cancel: () => {
        this.#timers.delete(timer);
        timer.cancel();
      },
    };
  }
}

/** The I/O interfaces that the Raft driver uses. */
export interface DriverPorts {
  readonly storage: Storage;
  readonly transport: Transport;
}
