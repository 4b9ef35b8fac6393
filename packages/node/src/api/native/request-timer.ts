import type { ClientReply, ClientRequest, RequestId } from "@quorate/wire";
import type { Clock } from "../../ports/clock.ts";
import type { Meter, MeteredCode } from "../../reports/meter.ts";

/**
 * Records each request of one connection in the metrics, once. It measures from arrival to reply,
 * so it includes the refusals of every layer, and the time that a request waits behind others.
 */
export class RequestTimer {
  readonly #meter: Meter;
  readonly #clock: Clock;
  readonly #pending = new Map<RequestId, { type: ClientRequest["type"]; startMs: number }>();

  constructor(meter: Meter, clock: Clock) {
    this.#meter = meter;
    this.#clock = clock;
  }

  received({ type, requestId }: ClientRequest): void {
    // A Cancel has no reply, and carries the id of the request that it cancels.
    if (type !== "Cancel") this.#pending.set(requestId, { type, startMs: this.#clock.nowMs() });
  }

  replied(reply: ClientReply): void {
    if (reply.type !== "ErrorReply") this.end(reply.requestId, "ok");
    else if (!this.end(reply.requestId, reply.code)) {
      this.#meter.onRequest("none", reply.code, null);
    }
  }

  /** Returns false if the request has already ended. A stream's request ends when the stream opens. */
  end(requestId: RequestId, code: MeteredCode): boolean {
    const request = this.#pending.get(requestId);
    if (request === undefined) return false;
    this.#pending.delete(requestId);
    this.#meter.onRequest(request.type, code, this.#clock.nowMs() - request.startMs);
    return true;
  }

  /** The client has gone, often because it gave up waiting. */
  close(): void {
    for (const requestId of this.#pending.keys()) this.end(requestId, "cancelled");
  }
}
