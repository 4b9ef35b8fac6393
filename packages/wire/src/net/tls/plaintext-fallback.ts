import { TLS_CAPABILITY } from "../../protocol/hello.ts";
import { ConnectionError } from "../connection-error.ts";
import type { Connection } from "../connection.ts";
import type { TlsSetup } from "./tls-setup.ts";

/** A connection attempt to one IP address. */
interface Attempt {
  readonly connected: Promise<Connection>;
  /** Whether the server has accepted the TCP connection. */
  isAccepted(): boolean;
  cancel(): void;
}

/** Starts a connection attempt, with TLS or in plaintext. */
type StartAttempt = (isSecure: boolean) => Attempt;

/**
 * Dials with TLS. If the server does not speak TLS and `setup` allows plaintext, dials again in
 * plaintext. A rejected certificate is never a reason to fall back.
 */
export function dialWithFallback(address: string, setup: TlsSetup, start: StartAttempt): Attempt {
  let attempt = start(true);
  let isCanceled = false;
  const first = attempt;
  const connected = first.connected.catch((error: unknown) => {
    const isPlaintext =
      error instanceof ConnectionError && error.tlsFailure === "serverIsPlaintext";
    if (!isPlaintext || setup.allowsPlaintext?.() !== true) throw error;
    if (isCanceled) {
      throw new ConnectionError("closed", address, {
        message: "the connection attempt was canceled",
      });
    }
    attempt = start(false);
    return attempt.connected;
  });
  // Prevent an unhandled rejection if the caller cancels and never awaits `connected`.
  connected.catch(() => undefined);
  return {
    connected,
    isAccepted: () => first.isAccepted(),
    cancel: () => {
      isCanceled = true;
      attempt.cancel();
    },
  };
}

/**
 * Returns the reason to abandon a plaintext fallback, given the capabilities in the server's hello,
 * or null to proceed.
 */
export function checkPlaintextFallback(
  setup: TlsSetup,
  capabilities: readonly string[],
): string | null {
  // The server was restarted with TLS enabled between the two attempts.
  if (capabilities.includes(TLS_CAPABILITY)) return "the server has begun to speak TLS";
  return setup.allowsPlaintext?.() === true ? null : "TLS has become required";
}
