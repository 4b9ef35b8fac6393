/*
 * An error that is created in a socket's or a timer's callback has none of the program's frames. Capturing
 * a stack for every call would be slow. But inside a promise's reaction, V8 can list the functions that await it.
 */
import { RequestError } from "./request-error.ts";

/** For `catch`: adds the awaiting functions to the stack of a RequestError, and throws it again. */
export function rethrowToCaller(error: unknown): never {
  if (error instanceof RequestError && typeof error.stack === "string") {
    const known = error.stack.split("\n");
    const added = String(new Error("caller").stack)
      .split("\n")
      .filter((frame) => frame.includes("at async ") && !known.includes(frame));
    Reflect.set(error, "stack", [...known, ...added].join("\n"));
  }
  throw error;
}

/** Resolve a promise with this instead of rejecting it. Unlike a `catch`, that costs nothing on success. */
export async function rejectionForCaller(error: unknown): Promise<never> {
  // The outer promise needs a microtask to subscribe to this one.
  await Promise.resolve().then(() => undefined);
  return rethrowToCaller(error);
}
