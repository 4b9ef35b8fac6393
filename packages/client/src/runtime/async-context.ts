/* One client serves many requests of a program, and each may have its own `AsyncLocalStorage` value. */
import { AsyncResource } from "node:async_hooks";

/** Makes `fn` run in the current async context, whoever calls it. */
export function inThisContext<Args extends unknown[], Result>(
  fn: (...args: Args) => Result,
): (...args: Args) => Result {
  const scope = new AsyncResource("QuorateCallback");
  return (...args) => scope.runInAsyncScope(fn, undefined, ...args);
}
