const BACKOFF_MIN_MS = 10;
const BACKOFF_MAX_MS = 200;

/**
 * The delay before a retry, in ms: none for the first, then exponential backoff with jitter.
 * `retry` counts from 1, and `random` is in [0, 1).
 */
export function retryPauseMs(retry: number, random: number): number {
  if (retry <= 1) return 0;
  const fullMs = Math.min(BACKOFF_MAX_MS, BACKOFF_MIN_MS * 2 ** (retry - 1));
  return fullMs * (0.5 + random / 2);
}
