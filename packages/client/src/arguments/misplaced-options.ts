import { invalidArgument } from "./invalid-argument.ts";
import { type Fields, unsupportedRule } from "./option-rules.ts";

/**
 * Rejects properties that were passed in the wrong argument, such as an option inside `keys`.
 * `argument` is the name of the argument to check, and `fields` is its value. `names` lists the
 * properties that belong in the argument `intendedArgument` instead. A property is accepted if
 * `intendedArgument` has it with the same value, because a program may pass one object as both
 * arguments.
 * @throws RequestError `invalid`, whose message ends with `advice`.
 */
export function rejectMisplaced(
  argument: string,
  fields: unknown,
  {
    names,
    intendedArgument,
    advice,
  }: { names: readonly string[]; intendedArgument: unknown; advice: string },
): void {
  if (typeof fields !== "object" || fields === null) return;
  for (const name of Object.keys(fields)) {
    const value = (fields as Fields)[name] ?? false;
    if (!names.includes(name) || value === false) continue;
    if (value === (Object(intendedArgument) as Fields)[name]) continue;
    throw unsupportedRule(name, advice).error(argument, name);
  }
}

/** The advice for an option that was passed inside another argument. */
export const PASS_AS_OPTION = "pass it in the options, which are the next argument";

/** Rejects options that a JavaScript program passes to a method which takes none. */
export function rejectOptions(options: unknown, advice: string): void {
  if (options === undefined || options === null) return;
  throw invalidArgument("options", options, `none; ${advice}`);
}
