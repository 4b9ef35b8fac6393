import type { NetworkStack } from "../net/index.ts";
import type { RequestLimits } from "./options-argument.ts";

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
