import { visibleText } from "@quorate/wire/text";
import { invalidArgument } from "./invalid-argument.ts";
import { RequestError } from "../runtime/request-error.ts";

export type Fields = Readonly<Record<string, unknown>>;

/**
 * Restricts when an {@link OptionRule} applies. An unknown option is rejected only if silently
 * ignoring it would do harm.
 */
interface RuleConditions {
  /** Which values trigger the rule. Default: all truthy ones. */
  readonly when?: (value: unknown) => boolean;
  /** Supported options with the same meaning. If one of them is also set, the rule does not apply. */
  readonly unless?: readonly string[];
}

/**
 * A rule that rejects certain unknown option names. Without the rule, a call would silently ignore
 * such an option, although the caller clearly expects it to have an effect.
 */
export interface OptionRule extends RuleConditions {
  /** Normalized with {@link normalizeName}. */
  readonly names: ReadonlySet<string>;
  /**
   * Creates the error for the rejected option `name`. `argument` names the parameter that contained
   * the option.
   */
  readonly error: (argument: string, name: string) => RequestError;
}

/**
 * Lowercases `name` and removes `-` and `_`, so that `prev_kv`, `prev-kv` and `PrevKV` compare
 * equal.
 */
export function normalizeName(name: string): string {
  return name.toLowerCase().replaceAll(/[-_]/gu, "");
}

function parseNames(names: string): ReadonlySet<string> {
  return new Set(names.split(" ").map(normalizeName));
}

/** The error for a caller who wrote `name` but meant `option`. */
export function misspelledError(argument: string, name: string, option: string): RequestError {
  const unit = option.endsWith("Ms") ? " (in milliseconds)" : "";
  return invalidArgument(argument, name, `"${option}"${unit}`);
}

/**
 * Creates a rule that rejects other client libraries' names for `option`, and suggests `option`
 * instead. `names` is a space-separated list.
 */
export function aliasRule(
  option: string,
  names: string,
  conditions: RuleConditions = {},
): OptionRule {
  return {
    ...conditions,
    names: parseNames(`${option} ${names}`),
    unless: [option, ...(conditions.unless ?? [])],
    error: (argument, name) => misspelledError(argument, name, option),
  };
}

/** A rule that rejects `names` (separated by spaces). `advice` says what to do instead. */
export function unsupportedRule(
  names: string,
  advice: string,
  conditions: RuleConditions = {},
): OptionRule {
  return {
    ...conditions,
    names: parseNames(names),
    error: (argument, name) => {
      const message = `${argument}: "${visibleText(name)}" has no effect here; ${advice}`;
      return new RequestError("invalid", "notApplied", { message });
    },
  };
}

/** Makes a rule apply to every value, including `false` and 0. */
export const ANY_VALUE: RuleConditions = { when: () => true };

/** The names of the properties that are set in `fields`, but are not listed in `knownNames`. */
export function unknownNames(fields: Fields, knownNames: readonly string[]): string[] {
  return Object.keys(fields).filter((name) => !knownNames.includes(name) && isSet(fields[name]));
}

/**
 * @throws RequestError `invalid` if one of `rules` applies to a property that is not listed in
 * `knownNames`.
 */
export function enforceOptionRules(
  argument: string,
  fields: Fields,
  knownNames: readonly string[],
  rules: readonly OptionRule[],
): void {
  const isKnownAndSet = (option: string): boolean =>
    knownNames.includes(option) && isSet(fields[option]);
  for (const name of unknownNames(fields, knownNames)) {
    const normalized = normalizeName(name);
    for (const { names, when = Boolean, unless = [], error } of rules) {
      if (!names.has(normalized) || !when(fields[name]) || unless.some(isKnownAndSet)) continue;
      throw error(argument, name);
    }
  }
}

function isSet(value: unknown): boolean {
  return value !== undefined && value !== null;
}
