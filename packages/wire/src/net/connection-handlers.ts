import type { WireMessage } from "../protocol/wire-message.ts";
import type { FrameAdmission } from "./flow/admission-reader.ts";
import type { ConnectionError } from "./connection-error.ts";

/**
 * A connection's callbacks. `reject` and `resumeFrames` are the only methods of the connection that
 * invoke a callback synchronously. If a callback throws a DecodeError, the connection closes with a
 * protocol violation. Any other exception is a bug and is not caught.
 */
export interface ConnectionHandlers {
  /** Admission control for incoming frames. Default: every frame is read as it arrives. */
  readonly admission?: FrameAdmission;
  /**
   * A well-formed message other than a hello, Ping, Pong or Fragment. Its binary fields may share
   * the read buffer: copy them to keep them.
   */
  onMessage(message: WireMessage, bodyBytes?: number): void;
  /** All messages from one socket read have been delivered. */
  onBatchEnd(): void;
  /**
   * The send queue has drained. Always follows a `flush` that left more than 64 KiB in
   * `queuedBytes`.
   */
  onDrain?(): void;
  /** This side's wall clock, in ms since 1970, if its Pongs are to carry it. */
  wallMs?(): number;
  /** The other side read its wall clock during a round trip that has just ended. */
  onWallClock?(wallMs: number, roundTripMs: number): void;
  /** The other side violated the protocol. Returns an explanation to send before closing. */
  onViolation?(error: ConnectionError): WireMessage;
  /** Called once, last. `error` is null if this side called `close`. */
  onClose(error: ConnectionError | null): void;
}
