/**
 * What the bundled libraries use in place of these globals. Jest runs a test in a context with its
 * own `Error`, and with jsdom its own `Uint8Array`, while Node's modules keep making objects of the
 * main context. Tests also fake the timers, and a connection to a real node needs real ones.
 */
import buffer from "node:buffer";
import hooks from "node:perf_hooks";
import timers from "node:timers";
import url from "node:url";
import util from "node:util";

export const { Buffer } = buffer;
export const Uint8Array = (Object.getPrototypeOf(Buffer.prototype) as object).constructor;
export const { performance } = hooks;
export const { setTimeout, clearTimeout, setInterval, clearInterval } = timers;
export const { setImmediate, clearImmediate } = timers;
export const { URL } = url;
export const { TextDecoder, TextEncoder } = util;

/** Takes the place of `Error` to the right of `instanceof`. */
export const ErrorOfAnyRealm = {
  [Symbol.hasInstance]: (value: unknown): boolean =>
    value instanceof Error || Object.prototype.toString.call(value) === "[object Error]",
};

/** Node.js has it from 20.4 on. Before that, compilers of `await using` look for this one. */
export const ASYNC_DISPOSE: symbol = Symbol.asyncDispose ?? Symbol.for("Symbol.asyncDispose");

/** Takes the place of `Date.now`, by which certificates are issued and chosen. */
export const WALL_NOW: () => number = Date.now;

/** No module exports the real one. Promises are never faked. */
export function queueMicrotask(task: () => void): void {
  Promise.resolve()
    .then(() => task())
    .catch((error: unknown) =>
      setImmediate(() => {
        throw error;
      }),
    );
}
