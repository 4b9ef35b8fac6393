/**
 * Base class of all operational errors in Quorate's packages: something outside the code failed,
 * and a caller may handle it. Bugs do not use this class, and rejections that the protocol expects
 * are return values. Details are in fields: never parse `message`.
 */
export abstract class QuorateError extends Error {
  /** Identifies the error. Each subclass has a fixed set of codes. */
  abstract readonly code: string;

  static {
    // JSON.stringify would leave out the message, which is not enumerable.
    Object.defineProperty(this.prototype, "toJSON", {
      value(this: QuorateError): object {
        return Object.assign({ name: this.name, code: this.code, message: this.message }, this);
      },
      writable: true,
      configurable: true,
    });
  }
}

/** `bodyTooLarge`: the length prefix exceeds the limit. `bodyEmpty`: it is zero. */
export type FrameErrorCode = "bodyTooLarge" | "bodyEmpty";

/**
 * A byte stream has invalid framing. The next frame cannot be located, so the connection is
 * unusable.
 */
export class FrameError extends QuorateError {
  override readonly name = "FrameError";
  override readonly code: FrameErrorCode;
  /** The body length that the prefix announced, in bytes. */
  readonly bodyBytes: number;
  /** The limit on the body length at the time, in bytes. */
  readonly bodyMaxBytes: number;

  constructor(code: FrameErrorCode, bodyBytes: number, bodyMaxBytes: number) {
    super(
      code === "bodyEmpty"
        ? "frame announces an empty body"
        : `frame announces a body of ${bodyBytes} bytes; the limit is ${bodyMaxBytes}`,
    );
    this.code = code;
    this.bodyBytes = bodyBytes;
    this.bodyMaxBytes = bodyMaxBytes;
  }
}

/**
 * - `truncated`: the bytes end inside a value.
 * - `trailingBytes`: bytes follow the value.
 * - `badFormat`: not a MessagePack array, a map key that is not a string, or a reserved byte.
 * - `extension`: a MessagePack extension type; the protocol has none.
 * - `tooDeep`: nested deeper than `NESTING_MAX_DEPTH`.
 * - `tooManyValues`: more than `BODY_VALUES_MAX` values.
 * - `unknownType`: a message type that this version does not know.
 * - `badField`: a field is missing or outside its type or range; `field` names it.
 * - `badChecksum`: a log entry does not match its checksum.
 */
export type DecodeErrorCode =
  | "truncated"
  | "trailingBytes"
  | "badFormat"
  | "extension"
  | "tooDeep"
  | "tooManyValues"
  | "unknownType"
  | "badField"
  | "badChecksum";

/** Bytes cannot be decoded. No part of them may be used. */
export class DecodeError extends QuorateError {
  override readonly name = "DecodeError";
  override readonly code: DecodeErrorCode;
  /** The invalid field, as `Message.field`, or null if the error is not in a single field. */
  readonly field: string | null;
  /** The id of the client request in these bytes, if it could be read. */
  requestId: number | null = null;

  constructor(
    code: DecodeErrorCode,
    message: string,
    options: ErrorOptions & { readonly field?: string } = {},
  ) {
    super(message, options);
    this.code = code;
    this.field = options.field ?? null;
  }
}

/** `tooLarge`: the bytes would exceed a limit. `badField`: a value has no encoding. */
export type EncodeErrorCode = "tooLarge" | "badField";

/** A message cannot be encoded. Nothing was sent or written. */
export class EncodeError extends QuorateError {
  override readonly name = "EncodeError";
  override readonly code: EncodeErrorCode;

  constructor(code: EncodeErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}
