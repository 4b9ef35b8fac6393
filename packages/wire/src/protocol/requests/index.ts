import { GUARDED_WRITE_LEVEL } from "../codec/guarded-write.ts";
import type { AnsweredBy, ReplyOf, RequestOf, RequestRules } from "./definition.ts";
import type { ErrorReply } from "./error-reply.ts";
import * as REGISTRY from "./registry.ts";

type Registry = typeof REGISTRY;
type RequestType = keyof Registry;

/** The successful reply to the request `T`. */
export type ReplyTo<T extends RequestType> = { [R in T]: ReplyOf<Registry[R]> }[T];

/** Any message from a client to a node. */
export type ClientRequest = RequestOf<Registry[RequestType]>;

/** Any reply or stream message from a node to a client. */
export type ClientReply = ReplyTo<RequestType> | ErrorReply;

/** The requests that have these rules. */
export type RequestWith<Rules extends Partial<RequestRules>> = RequestOf<
  Extract<Registry[RequestType], Rules>
>;

/** The requests that `By` serves. */
export type RequestAnsweredBy<By extends AnsweredBy> = RequestWith<{ answeredBy: By }>;

/** The definitions by request type. A request registered under the wrong name does not compile. */
export const CLIENT_REQUESTS: {
  readonly [T in RequestType]: RequestOf<Registry[T]> extends { type: T } ? Registry[T] : never;
} = REGISTRY;

/** What a node of this release announces as `requestLevel` in its hello. */
export const REQUEST_LEVEL = Math.max(
  GUARDED_WRITE_LEVEL,
  ...Object.values(REGISTRY).map(({ level = 0 }) => level),
);
