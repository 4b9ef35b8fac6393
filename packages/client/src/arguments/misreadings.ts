import { visibleText } from "@quorate/wire/text";
import { invalidArgument } from "./invalid-argument.ts";
import { RequestError } from "../runtime/request-error.ts";

export type Fields = Readonly<Record<string, unknown>>;

/** Limits a {@link Misreading} to the cases in which ignoring the property would do harm. */
interface Scope {
  /** The values that ask for something. Default: all truthy ones. */
  readonly when?: (value: unknown) => boolean;
  /** Options that already say the same. With one of them set, the property is harmless. */
  readonly unless?: readonly string[];
}

/** Properties that a call does not read, although their caller plainly expects an effect. */
export interface Misreading extends Scope {
  /** As {@link plainName} returns them. */
  readonly names: ReadonlySet<string>;
  readonly error: (argument: string, name: string) => RequestError;
}

/** Makes `prev_kv`, `prev-kv` and `PrevKV` one name. */
export function plainName(name: string): string {
  return name.toLowerCase().replaceAll(/[-_]/gu, "");
}

function namesOf(names: string): ReadonlySet<string> {
  return new Set(names.split(" ").map(plainName));
}

/** The error for `name`, which should have been `option`. */
export function misspelled(argument: string, name: string, option: string): RequestError {
  const unit = option.endsWith("Ms") ? " (in milliseconds)" : "";
  return invalidArgument(argument, name, `"${option}"${unit}`);
}

/** `names`, separated by spaces, are what other clients call `option`. */
export function spelled(option: string, names: string, scope: Scope = {}): Misreading {
  return {
    ...scope,
    names: namesOf(`${option} ${names}`),
    unless: [option, ...(scope.unless ?? [])],
    error: (argument, name) => misspelled(argument, name, option),
  };
}

/** `names`, separated by spaces, ask for something that is done differently: as `advice` says. */
export function unsupported(names: string, advice: string, scope: Scope = {}): Misreading {
  return {
    ...scope,
    names: namesOf(names),
    error: (argument, name) => {
      const message = `${argument}: "${visibleText(name)}" has no effect here; ${advice}`;
      return new RequestError("invalid", "notApplied", { message });
    },
  };
}

/** For a property whose values `false` and 0 also ask for something. */
export const ANY_VALUE: Scope = { when: () => true };

/** The properties of `fields` that are set, but not `known`. */
export function unknownNames(fields: Fields, known: readonly string[]): string[] {
  return Object.keys(fields).filter((name) => !known.includes(name) && isSet(fields[name]));
}

/** @throws RequestError `invalid` if one of `misreadings` applies to a property that is not `known`. */
export function refuseMisreadings(
  argument: string,
  fields: Fields,
  known: readonly string[],
  misreadings: readonly Misreading[],
): void {
  const isRead = (option: string): boolean => known.includes(option) && isSet(fields[option]);
  for (const name of unknownNames(fields, known)) {
    const plain = plainName(name);
    for (const { names, when = Boolean, unless = [], error } of misreadings) {
      if (!names.has(plain) || !when(fields[name]) || unless.some(isRead)) continue;
      throw error(argument, name);
    }
  }
}

function isSet(value: unknown): boolean {
  return value !== undefined && value !== null;
}
