import type { SessionOperation } from "@quorate/wire";
import type { NetworkStack } from "@quorate/wire/net";
import type { CallOwner } from "./call.ts";
import type { RequestLimits } from "../arguments/options-argument.ts";
import { RequestError } from "../runtime/request-error.ts";
import type { Slot, Sessions } from "./sessions.ts";
import type { RequestTrace } from "./tracing.ts";

/** Sends a write with its session id and serial number, and reports the outcome to `owner`. */
export type SendWrite<Result> = (
  operation: () => SessionOperation,
  limits: RequestLimits,
  owner: CallOwner<Result>,
) => void;

interface WriteSpec<Result> {
  readonly limits: RequestLimits;
  readonly send: SendWrite<Result>;
  readonly owner: CallOwner<Result>;
  readonly trace: RequestTrace | null;
}

/**
 * A write with a serial number in a session, so that it takes effect once however often it is sent
 * (Diss. §6.3). If the session expires, the write moves to another one, unless a node may have
 * received it: then it fails as `unknown`, because the cluster can no longer deduplicate it.
 */
export class SessionWrite<Result> implements CallOwner<Result> {
  readonly #sessions: Sessions;
  readonly #stack: NetworkStack;
  readonly #spec: WriteSpec<Result>;
  readonly #deadlineMs: number;
  /** Null until a slot is assigned. */
  #slot: Slot | null = null;

  constructor(sessions: Sessions, stack: NetworkStack, spec: WriteSpec<Result>) {
    this.#sessions = sessions;
    this.#stack = stack;
    this.#spec = spec;
    this.#deadlineMs = stack.nowMs() + spec.limits.timeoutMs;
  }

  /** Sends the write at once if a session has a free slot. */
  begin(limits: RequestLimits): void {
    const slot = this.#sessions.takeNow();
    if (slot === null) {
      this.#beginLater().catch((error: unknown) => this.failed(error));
      return;
    }
    try {
      this.#send(slot, limits);
    } catch (error) {
      this.failed(error);
    }
  }

  done(result: Result): void {
    this.#end();
    this.#spec.owner.done(result);
  }

  failed(error: unknown): void {
    const isExpired = error instanceof RequestError && error.code === "sessionExpired";
    // Drop the session before releasing the slot, or the next write would get a slot in the expired
    // session.
    if (isExpired && this.#slot !== null) this.#sessions.forget(this.#slot.session);
    this.#end();
    const mayRepeat = isExpired && error.outcome !== "unknown";
    if (!mayRepeat || this.#stack.nowMs() >= this.#deadlineMs) {
      this.#spec.owner.failed(error);
      return;
    }
    // A write that was still waiting for a slot has made no attempt.
    const refused = error.attempts.find((attempt) => attempt.error === error.cause);
    if (refused !== undefined) this.#spec.trace?.retry(refused.endpoint, error.code);
    this.begin(this.#limitsLeft());
  }

  async #beginLater(): Promise<void> {
    const slot = await this.#sessions.take(() => this.#limitsLeft());
    this.#send(slot, this.#limitsLeft());
  }

  #send(slot: Slot, limits: RequestLimits): void {
    this.#slot = slot;
    this.#spec.send(() => slot.session.operation(slot.serial), limits, this);
  }

  #end(): void {
    if (this.#slot !== null) this.#sessions.release(this.#slot);
    this.#slot = null;
  }

  #limitsLeft(): RequestLimits {
    const timeoutMs = Math.max(1, Math.ceil(this.#deadlineMs - this.#stack.nowMs()));
    return { timeoutMs, signal: this.#spec.limits.signal };
  }
}
