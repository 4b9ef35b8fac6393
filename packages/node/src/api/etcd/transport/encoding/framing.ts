import { Code, EtcdError } from "@quorate/wire/etcd";
import { ANONYMOUS_MESSAGE_MAX_BYTES, MESSAGE_MAX_BYTES } from "../limits.ts";

/** Splits the body of a call into messages. Its methods throw an `EtcdError` for bad input. */
export interface Framing {
  /**
   * Whether the call is unauthenticated. While true, a message is limited to
   * {@link ANONYMOUS_MESSAGE_MAX_BYTES}.
   */
  isAnonymous: boolean;
  /**
   * Adds input. The framing may refer to `chunk` without copying it until {@link copyBorrowedBytes}
   * is called.
   */
  push(chunk: Buffer): void;
  /**
   * Copies any input that still refers to a pushed chunk. Returns the bytes of memory that the
   * framing holds.
   */
  copyBorrowedBytes(): number;
  /** An upper bound on the memory that the next message will need, based on the input so far. */
  nextMessageMaxBytes(): number;
  /** The next message in protobuf, in a buffer of its own, or null if it is incomplete. */
  next(): Buffer | Promise<Buffer> | null;
  /**
   * Call when the body has ended. Some encodings treat an empty body as one empty message, which is
   * then returned. Otherwise returns null.
   */
  finish(): Buffer | null;
  /** Discards the buffered input. */
  clear(): void;
}

export const TOO_LARGE_FOR_ANONYMOUS: EtcdError = new EtcdError(
  Code.resourceExhausted,
  `quorate: a request that needs no login, or has none, can have at most ${ANONYMOUS_MESSAGE_MAX_BYTES} bytes`,
);

export function tooLarge(size: string | number): EtcdError {
  const text = `grpc: received message larger than max (${size} vs. ${MESSAGE_MAX_BYTES})`;
  return new EtcdError(Code.resourceExhausted, text);
}
