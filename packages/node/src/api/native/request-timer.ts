import {
  type ClientReply,
  type ClientRequest,
  readReplyFailure,
  type RequestId,
} from "@quorate/wire";
import type { Clock } from "../../ports/clock.ts";
import type { Meter, MeteredCode } from "../../reports/meter.ts";

/**
 * Records the duration and result of each request on one connection in the metrics, once per
 * request. It measures from arrival to reply. So the duration includes time spent queued, and a
 * refused request is counted whichever layer refused it.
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
    if (reply.type !== "ErrorReply") this.end(reply.requestId, codeOf(reply));
    else if (!this.end(reply.requestId, reply.code)) {
      this.#meter.onRequest("none", reply.code, null);
    }
  }

  /**
   * Records the request in the metrics. Returns false if it was already recorded. A request that
   * opens a stream is recorded when the stream opens, not when it closes.
   */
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

/** A state machine reports a failure inside a reply. Its refusal is an answer. */
function codeOf(reply: ClientReply): MeteredCode {
  const answer = reply.type === "ApplyReply" || reply.type === "QueryReply" ? reply.answer : null;
  return (answer === null ? null : readReplyFailure(answer)?.cause) ?? "ok";
}
