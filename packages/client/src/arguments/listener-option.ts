import { invalidArgument } from "./invalid-argument.ts";
import type { PassedOptions } from "./options-argument.ts";

/**
 * The callback in the option `name`, or one that does nothing. It runs in a microtask of its own,
 * so what it throws is an uncaught exception, as with an event listener, and the client's state
 * stays intact.
 *
 * @throws RequestError `invalid`.
 */
export function listenerOption(
  passed: PassedOptions,
  name: string,
): (...values: unknown[]) => void {
  const listener = passed.get(name);
  if (listener === null) return () => undefined;
  if (typeof listener !== "function") throw invalidArgument(name, listener, "a function");
  return (...values) => queueMicrotask(() => void listener(...values));
}
