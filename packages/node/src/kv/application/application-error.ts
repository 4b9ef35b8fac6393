/** The method of the application that failed. `missing`: this node was started without the application. */
export type ApplicationErrorCode = "apply" | "save" | "load" | "hash" | "missing";

/**
 * An application (the user's custom state machine) failed, so its state can no longer be trusted.
 * `cause` is what it threw.
 */
export class ApplicationError extends Error {
  override readonly name = "ApplicationError";
  readonly code: ApplicationErrorCode;

  constructor(code: ApplicationErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}
