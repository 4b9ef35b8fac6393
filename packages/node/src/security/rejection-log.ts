import type { ConnectionError, NetworkStack } from "@quorate/wire/net";
import { parseAddress, TLS_REQUIRED } from "@quorate/wire/net";
import type { Log } from "../reports/log.ts";

/**
 * The period for rate-limiting warnings. In each period, each pair of remote host and rejection
 * reason gets at most one warning, up to `WARNINGS_MAX` in total.
 */
const PERIOD_MS = 60_000;
const WARNINGS_MAX = 10;

/**
 * Logs rejected connections. Anyone can cause a rejection, so the warnings are rate-limited to keep
 * them from filling the disk.
 */
export class RejectionLog {
  readonly #log: Log;
  readonly #clock: Pick<NetworkStack, "nowMs">;
  readonly #warned = new Set<string>();
  #periodStartMs = -Infinity;
  #omitted = 0;

  constructor(log: Log, clock: Pick<NetworkStack, "nowMs">) {
    this.#log = log;
    this.#clock = clock;
  }

  add(error: ConnectionError): void {
    const { address, kind, message, refusal } = error;
    const reason = rejectionReason(error);
    if (reason === null || !this.#mayWarn(`${reason} ${parseAddress(address)?.host}`)) {
      this.#log.debug({ address, kind }, `rejected a connection: ${message}`);
      return;
    }
    const remedy = refusal === null ? "" : `; ${refusal.remedy}`;
    const fields = { address, code: reason, omitted: this.#omitted };
    this.#omitted = 0;
    this.#log.warn(fields, `rejected a connection: ${message}${remedy}`);
  }

  #mayWarn(key: string): boolean {
    const nowMs = this.#clock.nowMs();
    if (nowMs - this.#periodStartMs >= PERIOD_MS) {
      this.#periodStartMs = nowMs;
      this.#warned.clear();
    }
    const isAllowed = !this.#warned.has(key) && this.#warned.size < WARNINGS_MAX;
    if (isAllowed) this.#warned.add(key);
    else this.#omitted += 1;
    return isAllowed;
  }
}

/**
 * The security-related reason for a rejection. Null if it needs no operator's attention, as for
 * port scans, health checks and ordinary refusals.
 */
export function rejectionReason({ kind, refusal, cause }: ConnectionError): string | null {
  if (refusal?.code === "certificate") return "certificate";
  if (refusal === TLS_REQUIRED) return "plaintext";
  if (kind === "overflow") return "tooManyUnauthenticated";
  const { code = "" } = (cause ?? {}) as NodeJS.ErrnoException;
  return code.startsWith("ERR_SSL") ? "tlsHandshake" : null;
}
