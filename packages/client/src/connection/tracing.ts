/*
 * What the client publishes on `node:diagnostics_channel`. The messages contain only names, error
 * codes, addresses and times. They never include a request's contents or an `Error` object, because
 * either could reveal keys or values.
 */
import { AsyncResource } from "node:async_hooks";
import { type Channel, channel } from "node:diagnostics_channel";
import type { ErrorReason, Outcome } from "@quorate/wire";
import type { ConnectionErrorKind, NetworkStack } from "@quorate/wire/net";
import { type ClientErrorCode, RequestError } from "../runtime/request-error.ts";

/** The message of the channel `quorate:request:start`. */
export interface RequestStartMessage {
  /**
   * Identifies the request. All messages about one request share this object, so it can be the key
   * of a `WeakMap`. `operation` names the request as error messages do, such as `put` or `lease
   * grant`.
   */
  readonly request: { readonly operation: string };
}

/** The message of the channel `quorate:request:retry`: an attempt failed, and the request goes on. */
export interface RequestRetryMessage extends RequestStartMessage {
  /** The `host:port` of the failed attempt. */
  readonly endpoint: string;
  /** The node's error code, or how the connection failed. */
  readonly code: ClientErrorCode | ConnectionErrorKind;
}

/** The message of the channel `quorate:request:end`. */
export interface RequestEndMessage extends RequestStartMessage {
  /**
   * Includes all retries. It also includes any time spent waiting for the client's session to open.
   * Writes need that session for deduplication.
   */
  readonly durationMs: number;
  /**
   * The `code`, `outcome` and `reason` of the request's `RequestError`. Null if the request
   * succeeded, or a state machine's handler refused it.
   */
  readonly error: {
    readonly code: ClientErrorCode;
    readonly outcome: Outcome;
    readonly reason?: ErrorReason;
  } | null;
}

/** The message of the channel `quorate:connection`. */
export interface ConnectionMessage {
  /** The client's `clientName` option, which defaults to `host:pid`. */
  readonly clientName: string;
  /** `host:port`. */
  readonly endpoint: string;
  /**
   * `unreachable` means that an attempt to connect failed. If several attempts fail in a row, only
   * the first is published.
   */
  readonly state: "connected" | "disconnected" | "unreachable";
  /** How the connection failed. Null if it is connected, or the client closed it. */
  readonly code: ConnectionErrorKind | null;
}

const REQUEST_START_CHANNEL = channel("quorate:request:start");
const REQUEST_RETRY_CHANNEL = channel("quorate:request:retry");
const REQUEST_END_CHANNEL = channel("quorate:request:end");
const CONNECTION_CHANNEL = channel("quorate:connection");

/** Whether a request that starts now needs a {@link RequestTrace}. */
export function hasRequestSubscribers(): boolean {
  return (
    REQUEST_START_CHANNEL.hasSubscribers ||
    REQUEST_END_CHANNEL.hasSubscribers ||
    REQUEST_RETRY_CHANNEL.hasSubscribers
  );
}

interface TracedCall {
  readonly operationName: string;
  failureIn?(result: unknown): RequestError | null;
}

/** Publishes the messages of one request, in the async context that created it. */
export class RequestTrace {
  readonly #asyncResource = new AsyncResource("QuorateRequest");
  readonly #request: RequestStartMessage["request"];
  readonly #call: TracedCall;
  readonly #stack: NetworkStack;
  readonly #startMs: number;

  constructor(call: TracedCall, stack: NetworkStack) {
    this.#call = call;
    this.#request = Object.freeze({ operation: call.operationName });
    this.#stack = stack;
    this.#startMs = stack.nowMs();
    publish(REQUEST_START_CHANNEL, { request: this.#request } satisfies RequestStartMessage);
  }

  retry(endpoint: string, code: RequestRetryMessage["code"]): void {
    const message: RequestRetryMessage = { request: this.#request, endpoint, code };
    this.#asyncResource.runInAsyncScope(publish, null, REQUEST_RETRY_CHANNEL, message);
  }

  replied(result: unknown): void {
    const error = this.#call.failureIn?.(result) ?? null;
    if (error === null) this.#end(null);
    else this.failed(error);
  }

  /**
   * An error other than a `RequestError` means that the request could not be built, so it is
   * reported as `invalid`.
   */
  failed(error: unknown): void {
    const { code, outcome, reason } =
      error instanceof RequestError
        ? error
        : ({ code: "invalid", outcome: "notApplied", reason: undefined } as const);
    this.#end(Object.freeze({ code, outcome, ...(reason !== undefined && { reason }) }));
  }

  #end(error: RequestEndMessage["error"]): void {
    const durationMs = this.#stack.nowMs() - this.#startMs;
    const message: RequestEndMessage = { request: this.#request, durationMs, error };
    this.#asyncResource.runInAsyncScope(publish, null, REQUEST_END_CHANNEL, message);
  }
}

export function traceConnection(
  clientName: string,
  endpoint: string,
  state: ConnectionMessage["state"],
  code: ConnectionMessage["code"],
): void {
  if (!CONNECTION_CHANNEL.hasSubscribers) return;
  publish(CONNECTION_CHANNEL, { clientName, endpoint, state, code } satisfies ConnectionMessage);
}

/**
 * Publishes in a microtask, so that a subscriber that calls the client cannot re-enter it in the
 * middle of a state change.
 */
function publish(targetChannel: Channel, message: object): void {
  if (!targetChannel.hasSubscribers) return;
  void Promise.resolve(Object.freeze(message)).then((frozenMessage) =>
    targetChannel.publish(frozenMessage),
  );
}
