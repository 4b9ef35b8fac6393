import { Code, EtcdError } from "@quorate/wire/etcd";
import { ANONYMOUS_MESSAGE_MAX_BYTES, MESSAGE_MAX_BYTES } from "../limits.ts";

/** Splits the body of a call into messages. Its methods throw an `EtcdError` for bad input. */
export interface Framing {
  /** While true, a message can have only {@link ANONYMOUS_MESSAGE_MAX_BYTES}. */
  isAnonymous: boolean;
  /** Adds input. The framing may refer to `chunk` without copying it until {@link retain} is called. */
  push(chunk: Buffer): void;
  /**
   * Copies any input that still refers to a pushed chunk. Returns the bytes of memory that the
   * framing holds.
   */
  retain(): number;
  /** The most that the next message can take in memory, as far as that is known yet. */
  expectedBytes(): number;
  /** The next message in protobuf, in a buffer of its own, or null if it is incomplete. */
  next(): Buffer | Promise<Buffer> | null;
  /**
   * Call when the body has ended. Returns an empty message if an empty body counts as one, and
   * otherwise null.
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
