import type { ConnectionError } from "../net/connection-error.ts";
import type { ErrorReply } from "../protocol/requests/error-reply.ts";
import { QuorateError } from "../protocol/errors.ts";
import type { InitFailure } from "./init-plan.ts";

/** `init`, which forms a new cluster, did not finish. It is always safe to run `init` again. */
export class InitError extends QuorateError {
  override readonly name = "InitError";
  override readonly code: InitFailure["code"];
  /** The causes in detail, one line each. */
  readonly why: readonly string[];

  /** If `init` failed because a node rejected the caller's credentials, `cause` is that rejection. */
  constructor({ code, what, why }: InitFailure, cause?: ErrorReply | ConnectionError) {
    super(what, cause === undefined ? {} : { cause });
    this.code = code;
    this.why = why;
  }
}
