import { invalidArgument } from "./invalid-argument.ts";
import { type Fields, unsupported } from "./misreadings.ts";

/**
 * Refuses the properties `names` of `fields`, which belong in the argument `other`. A program may
 * pass one object as both arguments.
 *
 * @throws RequestError `invalid`, which ends with `advice`.
 */
export function rejectMisplaced(
  argument: string,
  fields: unknown,
  { names, other, advice }: { names: readonly string[]; other: unknown; advice: string },
): void {
  if (typeof fields !== "object" || fields === null) return;
  for (const name of Object.keys(fields)) {
    const value = (fields as Fields)[name] ?? false;
    if (!names.includes(name) || value === false) continue;
    if (value === (Object(other) as Fields)[name]) continue;
    throw unsupported(name, advice).error(argument, name);
  }
}

/** The advice for an option that was passed inside another argument. */
export const PASS_AS_OPTION = "pass it in the options, which are the next argument";

/** For a method without options, to which a JavaScript program may pass some. */
export function rejectOptions(options: unknown, advice: string): void {
  if (options === undefined || options === null) return;
  throw invalidArgument("options", options, `none; ${advice}`);
}
