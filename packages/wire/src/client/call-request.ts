import type { ClientReply, ClientRequest } from "../protocol/client-messages.ts";
import type { RequestId } from "../protocol/ids.ts";
import type { ReplyTo } from "../protocol/requests/index.ts";
import { CLIENT_REQUESTS } from "../protocol/requests/index.ts";
import type { MessageOf } from "../protocol/wire-message.ts";
import type { NodeNeed } from "./node-search.ts";

/** One operation of the client, with all attempts that it takes. */
export interface CallRequest<Result> {
  /** In words, for messages: `put`. */
  readonly verb: string;
  build(requestId: RequestId): ClientRequest;
  /** The result in a reply; null: it is not the answer to this request. */
  read(reply: ClientReply): Result | null;
  /**
   * A repeated read has no effect, and a `once` has none but that of the first, by its session:
   * they may be sent any number of times. A write may not.
   */
  readonly effect: "read" | "write" | "once";
  readonly need: NodeNeed;
  /** Asks only this endpoint, once. */
  readonly pinnedTo: string | null;
  /** One node gets a part of this before another is asked too. Default: the time of the call. */
  readonly attemptOfMs?: number;
}

/** How a request of the type `T` is asked and answered. */
export interface Question<T extends ClientRequest["type"], Result> {
  /** In words, for messages: `put`. */
  readonly verb: string;
  /** What it says, each time that it is sent. */
  say(): Omit<MessageOf<T>, "type" | "requestId">;
  /** The result in the answer; null: it does not answer this. */
  read(reply: ReplyTo<T>): Result | null;
}

/** The type decides which node it needs, and whether it may be repeated. */
export function callRequest<T extends ClientRequest["type"], Result>(
  type: T,
  question: Question<T, Result>,
): CallRequest<Result> {
  const { answeredBy, effect, replies } = CLIENT_REQUESTS[type];
  return {
    verb: question.verb,
    build: (requestId) => ({ type, requestId, ...question.say() }) as unknown as MessageOf<T>,
    read: (reply) =>
      Object.hasOwn(replies, reply.type) ? question.read(reply as unknown as ReplyTo<T>) : null,
    effect,
    need: answeredBy === "leader" ? "leader" : "any",
    pinnedTo: null,
  };
}
