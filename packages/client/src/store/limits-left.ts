import type { NetworkStack } from "@quorate/wire/net";
import type { RequestOptions } from "../connection/client-options.ts";
import type { RequestLimits } from "../arguments/options-argument.ts";

/**
 * For a call that makes several requests: returns a function that gives the remaining timeout and
 * the signal.
 */
export function limitsLeft(
  stack: NetworkStack,
  { timeoutMs, signal }: RequestLimits,
): () => RequestLimits {
  const deadline = stack.nowMs() + timeoutMs;
  return () => ({ timeoutMs: Math.max(1, Math.ceil(deadline - stack.nowMs())), signal });
}

/** `limits` as the options of a public method. */
export function optionsOf({ timeoutMs, signal }: RequestLimits): RequestOptions {
  return signal === null ? { timeoutMs } : { timeoutMs, signal };
}
