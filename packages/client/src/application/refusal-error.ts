import { RequestError } from "../runtime/request-error.ts";
import { enableInstanceofAcrossLibraryCopies } from "../runtime/shared-class.ts";

/**
 * The error with which a typed application (a user-defined state machine) refuses a call. Its
 * handler throws the error on the node, and the calling client receives it. The `code` is
 * `invalid`.
 */
export class RefusalError extends RequestError {
  static {
    enableInstanceofAcrossLibraryCopies(this, "RefusalError");
  }

  /** The application's own name for the cause, such as `noFunds`. */
  readonly refusal: string;

  constructor(refusal: string, message: string = refusal) {
    super("invalid", "notApplied", { message });
    this.refusal = refusal;
  }
}
