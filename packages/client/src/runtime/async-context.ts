/*
 * A program such as a web server shares one client among many of its own requests, each with its
 * own `AsyncLocalStorage` value. A callback must see the value of the request that registered it.
 */
import { AsyncResource } from "node:async_hooks";

/** Makes `fn` run in the current async context, whoever calls it. */
export function bindToCurrentAsyncContext<Args extends unknown[], Result>(
  fn: (...args: Args) => Result,
): (...args: Args) => Result {
  const scope = new AsyncResource("QuorateCallback");
  return (...args) => scope.runInAsyncScope(fn, undefined, ...args);
}
