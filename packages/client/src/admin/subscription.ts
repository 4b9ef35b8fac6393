import {
  type ClientReply,
  isIdentifier,
  type NodeEvent,
  type NodeStatus,
  type SubscribeRequest,
} from "@quorate/wire";
import { ConnectionError } from "@quorate/wire/net";
import type { ClientCalls, ClientResource } from "../connection/client-calls.ts";
import { invalidArgument } from "../arguments/invalid-argument.ts";
import type { LinkRequest, NodeLink } from "../connection/node-link.ts";
import { PassedOptions, requireWholeNumber } from "../arguments/options-argument.ts";
import { AnswerError } from "../runtime/request-error.ts";
import { bindToCurrentAsyncContext } from "../runtime/async-context.ts";

/** Callbacks for a node's stream. None is called synchronously from `subscribe`. */
export interface SubscriptionHandlers {
  /**
   * The node's full status. It is the stream's first message, and is sent again after events were
   * dropped (see `onGap`).
   */
  onState(status: NodeStatus): void;
  /** The fields that changed since the last state or delta. */
  onDelta(changed: Partial<NodeStatus>): void;
  /** Delivers each event once, in sequence order. */
  onEvents(events: readonly NodeEvent[]): void;
  /**
   * A heartbeat after every 500 ms without other messages. Carries the node's monotonic clock, in
   * ms.
   */
  onTick(monotonicMs: number): void;
  /** Reports that events were dropped before they reached the stream: `lost` is their number. */
  onGap(lost: number): void;
  /**
   * The final callback. Called once, even if no connection was ever made, but not after `cancel`.
   * To continue, subscribe again with this subscription's `resume`.
   */
  onDisconnect(error: ConnectionError | AnswerError): void;
}

/** The last event seen. A new subscription to the same node can resume after it. */
export type ResumePoint = NonNullable<SubscribeRequest["resume"]>;

export interface SubscribeOptions {
  /**
   * Where to continue: the `resume` property of an earlier subscription. Default: null, which
   * starts with the latest `eventBacklogMax` events.
   */
  readonly resume?: ResumePoint | null;
  /**
   * How many past events to start with, if `resume` is not given or the node cannot continue from
   * that point. Default: 0.
   */
  readonly eventBacklogMax?: number;
  /**
   * The maximum number of status updates (`onState` and `onDelta`) per second, from 1 to 50.
   * Default: 10.
   */
  readonly stateRateMaxHz?: number;
}

/** {@link SubscribeOptions} with defaults applied. */
type StreamSettings = { readonly [K in keyof SubscribeOptions]-?: SubscribeOptions[K] };

const RATE_DEFAULT_HZ = 10;
const RATE_MAX_HZ = 50;

/**
 * The handler names. They are the keys of a record, so that the compiler checks that none is
 * missing.
 */
const HANDLER_NAMES: Readonly<Record<keyof SubscriptionHandlers, true>> = {
  onState: true,
  onDelta: true,
  onEvents: true,
  onTick: true,
  onGap: true,
  onDisconnect: true,
};

/** @throws RequestError `invalid` unless every handler is a function. */
export function parseHandlers(handlers: unknown): SubscriptionHandlers {
  if (typeof handlers !== "object" || handlers === null) {
    throw invalidArgument(
      "handlers",
      handlers,
      `an object with ${Object.keys(HANDLER_NAMES).join(", ")}`,
    );
  }
  const given = handlers as Readonly<Record<string, unknown>>;
  for (const name of Object.keys(HANDLER_NAMES)) {
    if (typeof given[name] === "function") continue;
    throw invalidArgument(`handlers.${name}`, given[name], "a function");
  }
  return handlers as SubscriptionHandlers;
}

/** @throws RequestError `invalid`. */
export function parseStreamSettings(options: unknown): StreamSettings {
  const passed = new PassedOptions(options, ["resume", "eventBacklogMax", "stateRateMaxHz"]);
  return {
    resume: parseResumePoint(passed.get("resume")),
    eventBacklogMax: passed.integer("eventBacklogMax", 0) ?? 0,
    stateRateMaxHz: passed.integer("stateRateMaxHz", 1, RATE_MAX_HZ) ?? RATE_DEFAULT_HZ,
  };
}

function parseResumePoint(resume: unknown): ResumePoint | null {
  if (resume === null) return null;
  const { bootId, sequence } = resume as Readonly<Record<keyof ResumePoint, unknown>>;
  if (typeof bootId !== "string" || !isIdentifier(bootId)) {
    throw invalidArgument("resume", resume, "the resume property of an earlier subscription");
  }
  return {
    bootId,
    sequence: requireWholeNumber("resume.sequence", sequence, 0, Number.MAX_SAFE_INTEGER),
  };
}

/** A stream of one node's state and events. */
export interface Subscription {
  readonly endpoint: string;
  /**
   * The position of the last event received, from which a new subscription can continue. Null
   * before the first event.
   */
  readonly resume: ResumePoint | null;
  /** Ends the stream. No handler is called afterwards. Idempotent. */
  cancel(): void;
}

/** A {@link Subscription} over a client's link to the node. */
export class LinkSubscription implements Subscription, ClientResource {
  readonly endpoint: string;
  resume: ResumePoint | null;
  readonly #handlers: SubscriptionHandlers;
  readonly #request: LinkRequest;
  readonly #calls: ClientCalls;
  #bootId: string | null;
  #ended = false;

  /** @throws RequestError `closed`. */
  constructor(
    link: NodeLink,
    calls: ClientCalls,
    handlers: SubscriptionHandlers,
    { resume, stateRateMaxHz, eventBacklogMax }: StreamSettings,
  ) {
    calls.addResource(this);
    this.endpoint = link.endpoint;
    this.resume = resume;
    this.#bootId = resume?.bootId ?? null;
    this.#handlers = handlers;
    this.#calls = calls;
    this.#request = link.request(
      (requestId) => ({ type: "Subscribe", requestId, resume, stateRateMaxHz, eventBacklogMax }),
      {
        onReply: bindToCurrentAsyncContext((reply) => this.#receive(reply)),
        onFailure: bindToCurrentAsyncContext((error) => this.#disconnect(error)),
      },
    );
  }

  cancel(): void {
    if (this.#markEnded()) this.#request.abandon();
  }

  /** Called when the client is closed. Ends the stream without calling any handler. */
  end(): void {
    this.cancel();
  }

  #receive(reply: ClientReply): void {
    switch (reply.type) {
      case "StreamState":
        this.#bootId = reply.status.bootId;
        this.#handlers.onState(reply.status);
        break;
      case "StreamDelta":
        this.#handlers.onDelta(reply.changed);
        break;
      case "StreamEvents":
        this.#updateResumePoint(reply.events);
        this.#handlers.onEvents(reply.events);
        break;
      case "StreamTick":
        this.#handlers.onTick(reply.monotonicMs);
        break;
      case "StreamGap":
        this.#handlers.onGap(reply.lost);
        break;
      case "ErrorReply":
        this.#disconnect(new AnswerError(reply));
        break;
      default:
        this.#onProtocolViolation(reply);
    }
  }

  #updateResumePoint(events: readonly NodeEvent[]): void {
    const sequence = events.at(-1)?.sequence;
    if (sequence !== undefined && this.#bootId !== null) {
      this.resume = { bootId: this.#bootId, sequence };
    }
  }

  #onProtocolViolation(reply: ClientReply): void {
    const message = `unexpected ${reply.type} on a subscription`;
    this.#request.abandon();
    this.#disconnect(new ConnectionError("protocol", this.endpoint, { message }));
  }

  #disconnect(error: ConnectionError | AnswerError): void {
    if (this.#markEnded()) this.#handlers.onDisconnect(error);
  }

  #markEnded(): boolean {
    if (this.#ended) return false;
    this.#ended = true;
    this.#calls.removeResource(this);
    return true;
  }
}
