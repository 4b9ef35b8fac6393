import { RequestError } from "../runtime/request-error.ts";
import { shareAcrossCopies } from "../runtime/shared-class.ts";

/** A typed application's handler throws this to refuse a call, and the caller receives it. The `code` is `invalid`. */
export class RefusalError extends RequestError {
  static {
    shareAcrossCopies(this, "RefusalError");
  }

  /** The application's own name for the cause, such as `noFunds`. */
  readonly refusal: string;

  constructor(refusal: string, message: string = refusal) {
    super("invalid", "notApplied", { message });
    this.refusal = refusal;
  }
}
