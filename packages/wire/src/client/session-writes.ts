import type { SessionOperation } from "../protocol/client-messages.ts";
import type { NetworkStack } from "../net/index.ts";
import type { CallOwner } from "./call.ts";
import type { RequestLimits } from "./options-argument.ts";
import { RequestError } from "./request-error.ts";
import type { Place, Sessions } from "./sessions.ts";

/** Sends a write that has this place in its session, and tells `owner` what came of it. */
export type SendWrite<Result> = (
  operation: () => SessionOperation,
  limits: RequestLimits,
  owner: CallOwner<Result>,
) => void;

interface AskedWrite<Result> {
  readonly limits: RequestLimits;
  readonly send: SendWrite<Result>;
  readonly owner: CallOwner<Result>;
}

/**
 * One write with its number in a session, so that it takes effect once however often it is sent
 * (Diss. §6.3). Where that session is over, it goes on in another; but if a node may have had it, it is
 * `unknown`: nobody remembers it any more.
 */
export class SessionWrite<Result> implements CallOwner<Result> {
  readonly #sessions: Sessions;
  readonly #stack: NetworkStack;
  readonly #asked: AskedWrite<Result>;
  readonly #deadlineMs: number;
  /** Null: it has none yet. */
  #place: Place | null = null;

  constructor(sessions: Sessions, stack: NetworkStack, asked: AskedWrite<Result>) {
    this.#sessions = sessions;
    this.#stack = stack;
    this.#asked = asked;
    this.#deadlineMs = stack.nowMs() + asked.limits.timeoutMs;
  }

  /** Sends it at once where a session has room. */
  begin(limits: RequestLimits): void {
    const place = this.#sessions.takeNow();
    if (place === null) {
      this.#beginLater().catch((error: unknown) => this.failed(error));
      return;
    }
    try {
      this.#send(place, limits);
    } catch (error) {
      this.failed(error);
    }
  }

  done(result: Result): void {
    this.#end();
    this.#asked.owner.done(result);
  }

  failed(error: unknown): void {
    const isOver = error instanceof RequestError && error.code === "sessionExpired";
    // Before its number is given back, or the next write would get a number of a session that is over.
    if (isOver && this.#place !== null) this.#sessions.forget(this.#place.session);
    this.#end();
    const mayRepeat = isOver && error.outcome !== "unknown";
    if (mayRepeat && this.#stack.nowMs() < this.#deadlineMs) this.begin(this.#limitsLeft());
    else this.#asked.owner.failed(error);
  }

  async #beginLater(): Promise<void> {
    const place = await this.#sessions.take(() => this.#limitsLeft());
    this.#send(place, this.#limitsLeft());
  }

  #send(place: Place, limits: RequestLimits): void {
    this.#place = place;
    this.#asked.send(() => place.session.operation(place.serial), limits, this);
  }

  #end(): void {
    if (this.#place !== null) this.#sessions.release(this.#place);
    this.#place = null;
  }

  #limitsLeft(): RequestLimits {
    const timeoutMs = Math.max(1, Math.ceil(this.#deadlineMs - this.#stack.nowMs()));
    return { timeoutMs, signal: this.#asked.limits.signal };
  }
}
