/*
 * Adds the program's own frames to an error's stack. An error that is created in a socket or timer
 * callback has none of them, and capturing a stack for every call would be slow. So they are
 * captured on failure, inside a promise handler, where V8 lists the async functions that await the
 * promise.
 */
import { RequestError } from "./request-error.ts";

/** For `catch`: adds the awaiting functions to the stack of a RequestError, and throws it again. */
export function rethrowToCaller(error: unknown): never {
  if (error instanceof RequestError && typeof error.stack === "string") {
    const existingFrames = error.stack.split("\n");
    const callerFrames = String(new Error("caller").stack)
      .split("\n")
      .filter((frame) => frame.includes("at async ") && !existingFrames.includes(frame));
    Reflect.set(error, "stack", [...existingFrames, ...callerFrames].join("\n"));
  }
  throw error;
}

/**
 * A promise that rejects with `error`, with the caller's frames added. Use
 * `resolve(rejectionForCaller(error))` instead of `reject(error)`. Unlike a `catch` handler, this
 * costs nothing on success.
 */
export async function rejectionForCaller(error: unknown): Promise<never> {
  // The outer promise needs a microtask to subscribe to this one.
  await Promise.resolve().then(() => undefined);
  return rethrowToCaller(error);
}
