/* How the end of a call is reported: to its client, the log and the metrics. */
import { Code, EtcdError } from "@quorate/wire/etcd";
import type { Clock } from "../../../../ports/clock.ts";
import { InvariantError } from "../../../../raft/index.ts";
import type { Log } from "../../../../reports/log.ts";
import type { MeteredCode } from "../../../../reports/meter.ts";
import { LOGIN_FAILED, RefusedError } from "../../errors.ts";
import { ShortfallError } from "../../memory-charge.ts";
import { STOPPED } from "./open-calls.ts";

/**
 * Maps gRPC codes to the closest error codes of Quorate's native protocol, because metrics and
 * alert rules use the native codes. Any other gRPC code counts as `invalid`.
 */
const METERED_CODES: Readonly<Record<number, MeteredCode>> = {
  [Code.canceled]: "cancelled",
  [Code.deadlineExceeded]: "cancelled",
  [Code.permissionDenied]: "permissionDenied",
  [Code.resourceExhausted]: "tooLarge",
  [Code.unavailable]: "noLeader",
  [Code.unauthenticated]: "unauthenticated",
};

export function toMeteredCode(error: EtcdError | undefined): MeteredCode {
  if (error === undefined) return "ok";
  if (error instanceof RefusedError) return error.refusal.code;
  if (error instanceof ShortfallError) return error.shortfall.code;
  if (error === STOPPED) return "stopping";
  if (error === LOGIN_FAILED) return "unauthenticated";
  return METERED_CODES[error.code] ?? "invalid";
}

/** The status for what a handler threw. */
export function toEtcdError(error: unknown, { log, clock }: { log: Log; clock: Clock }): EtcdError {
  if (error instanceof EtcdError) return error;
  if (error instanceof InvariantError) {
    // The node's state may be corrupt, so stop the node: rethrow where the call cannot catch the
    // error. A violated invariant in a native-protocol request stops the node too.
    clock.soon(() => {
      throw error;
    });
  }
  log.warn({ err: error }, "a call of the etcd API failed");
  return new EtcdError(Code.internal, "quorate: internal error; see the node's log");
}
