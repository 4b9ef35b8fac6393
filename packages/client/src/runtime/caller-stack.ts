/*
 * Adds the calling program's stack frames to an error. An error that is created in a socket or
 * timer callback lacks those frames, and capturing a stack at every call would be slow. So the
 * stack is captured only on failure, inside a promise handler. There, V8 lists the async functions
 * that await the promise.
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
  // Wait until the promise that was resolved with this one has subscribed to it, which takes a
  // microtask. Only then can V8 follow the chain to the awaiting callers.
  await Promise.resolve().then(() => undefined);
  return rethrowToCaller(error);
}
