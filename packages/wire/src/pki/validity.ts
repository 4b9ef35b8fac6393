import { BACKDATED_MS } from "../protocol/identity.ts";

/** When a certificate is valid, in ms since 1970. X.509 keeps whole seconds. */
export interface Validity {
  /** Default: an hour ago, because clocks differ. */
  readonly validFromMs?: number;
  readonly expiresAtMs?: number;
}

const DAY_MS = 86_400_000;

/** Default lifetimes. */
export const LIFETIME_DAYS = { authority: 7305, user: 1826, node: 30 } as const;

/** Fills in the defaults. A certificate never outlives its CA, which expires at `latestMs`. */
export function resolveValidity(
  { validFromMs, expiresAtMs }: Validity,
  lifetimeDays: number,
  latestMs: number = Infinity,
): Required<Validity> {
  const nowMs = Date.now();
  const endMs = Math.min(expiresAtMs ?? nowMs + lifetimeDays * DAY_MS, latestMs);
  const startMs = validFromMs ?? Math.min(nowMs, endMs) - BACKDATED_MS;
  return { validFromMs: wholeSeconds(startMs), expiresAtMs: wholeSeconds(endMs) };
}

function wholeSeconds(ms: number): number {
  return Math.floor(ms / 1000) * 1000;
}
