import type { Codec } from "../codec/codec.ts";
import type { AnsweredBy, RequestDefinition } from "./definition.ts";
import type { ErrorReply } from "./error-reply.ts";
import { errorReplyCodec } from "./error-reply.ts";
import * as REGISTRY from "./registry.ts";

type Registry = typeof REGISTRY;
type RequestType = keyof Registry;
type Typed = { readonly type: string };
type MessageIn<C> = C extends Codec<infer M extends Typed> ? M : never;
type RepliesOf<T extends RequestType> = Registry[T]["replies"];

/** The successful reply to the request `T`. */
export type ReplyTo<T extends RequestType> = {
  [R in T]: MessageIn<RepliesOf<R>[keyof RepliesOf<R>]>;
}[T];

/** Any message from a client to a node. */
export type ClientRequest = { [T in RequestType]: MessageIn<Registry[T]["request"]> }[RequestType];

/** Any reply or stream message from a node to a client. */
export type ClientReply = ReplyTo<RequestType> | ErrorReply;

/** The requests that `By` serves. */
export type RequestAnsweredBy<By extends AnsweredBy> = {
  [T in RequestType]: Registry[T]["answeredBy"] extends By
    ? MessageIn<Registry[T]["request"]>
    : never;
}[RequestType];

type Definitions = {
  readonly [T in RequestType]: RequestDefinition<
    Extract<ClientRequest, { readonly type: T }>,
    ReplyTo<T>,
    Registry[T]["answeredBy"]
  >;
};

/** The definitions by request type. A request registered under the wrong name does not compile. */
export const CLIENT_REQUESTS: Definitions = REGISTRY;

type CodecsOf<M extends Typed> = { readonly [N in M as N["type"]]: Codec<N> };

export const REQUEST_CODECS: CodecsOf<ClientRequest> = Object.fromEntries(
  Object.entries(REGISTRY).map(([type, { request }]) => [type, request]),
) as CodecsOf<ClientRequest>;

export const REPLY_CODECS: CodecsOf<ClientReply> = Object.assign(
  { ErrorReply: errorReplyCodec },
  ...Object.values(REGISTRY).map(({ replies }) => replies),
) as CodecsOf<ClientReply>;
