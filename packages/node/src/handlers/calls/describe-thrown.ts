import { inspect } from "node:util";
import { isErrorLike } from "@quorate/wire/text";

const STACK_MAX_LENGTH = 4000;

/** An error's properties are left out, because they may hold the state. */
export function describeThrown(thrown: unknown): string {
  try {
    const text = isErrorLike(thrown)
      ? String(thrown.stack ?? thrown)
      : inspect(thrown, { depth: 0 });
    if (text.length <= STACK_MAX_LENGTH) return text;
    return `${text.slice(0, STACK_MAX_LENGTH / 2)}…${text.slice(-STACK_MAX_LENGTH / 2)}`;
  } catch {
    return "a value that cannot be printed";
  }
}
