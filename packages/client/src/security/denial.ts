import { ConnectionError } from "@quorate/wire/net";
import {
  AnswerError,
  type Attempt,
  describeAttempt,
  RequestError,
} from "../runtime/request-error.ts";

/** Failures that last until somebody changes the credentials, the permissions or the nodes. */
export type DenialCode = "unauthenticated" | "permissionDenied" | "untrustedNode";

/** The {@link DenialCode} of `error` or of its cause. Null for any other failure. */
export function denialCode(error: unknown): DenialCode | null {
  if (error instanceof ConnectionError) {
    const { tlsFailure = null, cause } = error;
    if (tlsFailure === null) return denialCode(cause);
    const isClientRejected =
      tlsFailure === "tlsRequired" || tlsFailure === "ownCertificateRejected";
    return isClientRejected ? "unauthenticated" : "untrustedNode";
  }
  if (!(error instanceof RequestError || error instanceof AnswerError)) return null;
  const { code } = error;
  const isDenial =
    code === "unauthenticated" || code === "permissionDenied" || code === "untrustedNode";
  return isDenial ? code : null;
}

/** Whether `error` is a denial, which an immediate retry would only repeat. */
export function isDenied(error: unknown): error is RequestError {
  return error instanceof RequestError && denialCode(error) !== null;
}

/**
 * The error for a request that no node accepted. Null if none of `attempts` failed with a
 * {@link DenialCode}.
 */
export function deniedError(attempts: readonly Attempt[]): RequestError | null {
  const denied = attempts.filter(({ error }) => denialCode(error) !== null);
  // Prefer an attempt in which a node rejected the client. That error says more than
  // `untrustedNode`, where the client rejected the node.
  const shown = denied.find(({ error }) => denialCode(error) !== "untrustedNode") ?? denied[0];
  const code = denialCode(shown?.error);
  if (shown === undefined || code === null) return null;
  const details = { message: describeAttempt(shown), attempts, cause: shown.error };
  return new RequestError(code, "notApplied", details);
}
