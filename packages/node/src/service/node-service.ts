import type {
  ClientReply,
  ClientRequest,
  ErrorReply,
  RequestId,
  SubscribeRequest,
  WatchRequest,
} from "@quorate/wire";
import { CLIENT_REQUESTS } from "@quorate/wire";
import type { StreamSink, SubscriptionOptions } from "../reports/subscription.ts";
import { Subscription } from "../reports/subscription.ts";
import type { Telemetry } from "../reports/telemetry.ts";
import type { Forwarder } from "./forwarding/forwarder.ts";
import type { Refusal } from "./refusal.ts";
import type { Policy, RequestContext } from "./request-context.ts";
import type { UnaryRequest, RequestRouter } from "./request-router.ts";
import type { WatchSink } from "./watch/watch-hub.ts";
import type { OpenWatch, WatchRequests } from "./watch/watch-requests.ts";

export interface NodeServiceOptions {
  readonly policy: Policy;
  readonly router: Pick<RequestRouter, "handle" | "refuse">;
  readonly forwarder: Pick<Forwarder, "release">;
  readonly watches: WatchRequests;
  readonly telemetry: Pick<Telemetry, "addListener" | "removeListener">;
  readonly subscriptions: Omit<SubscriptionOptions, "request" | "sink">;
}

/** A stream of a node's status and events. It sends nothing before `start`. */
export type OpenSubscription = Pick<Subscription, "start" | "onDrain" | "end">;

/** The node's API for front ends. Every request and stream is checked against the policy here. */
export class NodeService {
  readonly #options: NodeServiceOptions;

  constructor(options: NodeServiceOptions) {
    this.#options = options;
  }

  /** Calls `reply` once, now or later. */
  handle(
    request: UnaryRequest,
    context: RequestContext,
    reply: (reply: ClientReply) => void,
  ): void {
    const refusal = this.#authorize(request, context);
    if (refusal === null) this.#options.router.handle(request, reply, context);
    else reply(this.refuse(request.requestId, refusal));
  }

  watch(request: WatchRequest, context: RequestContext, sink: WatchSink): OpenWatch | Refusal {
    return this.#authorize(request, context) ?? this.#options.watches.open(request, sink);
  }

  subscribe(
    request: SubscribeRequest,
    context: RequestContext,
    sink: StreamSink,
  ): OpenSubscription | Refusal {
    const refusal = this.#authorize(request, context);
    if (refusal !== null) return refusal;
    const { telemetry, subscriptions } = this.#options;
    const subscription = new Subscription({ ...subscriptions, request, sink });
    telemetry.addListener(subscription);
    return {
      start: () => subscription.start(),
      onDrain: () => subscription.onDrain(),
      end: () => {
        telemetry.removeListener(subscription);
        subscription.end();
      },
    };
  }

  /** Call when the caller has disconnected. */
  release(context: RequestContext): void {
    this.#options.forwarder.release(context);
  }

  /** Builds the reply to a failed request, and counts the failure. */
  refuse(requestId: RequestId, refusal: Refusal): ErrorReply {
    return this.#options.router.refuse(requestId, refusal);
  }

  #authorize(request: ClientRequest, { caller }: RequestContext): Refusal | null {
    return this.#options.policy(caller, CLIENT_REQUESTS[request.type].permission, request);
  }
}
