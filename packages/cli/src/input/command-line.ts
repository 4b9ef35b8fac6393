import { parseWholeNumber } from "@quorate/wire/text";
import type { Command } from "commander";

import type { CommandContext, ProcessContext } from "./context.ts";
import { parseDuration } from "../shell/durations.ts";
import { CommandError } from "../shell/errors.ts";

/** What a command needs to register itself. */
export interface CommandLine {
  readonly program: Command;
  /** The raw arguments, including any `--`. */
  readonly args: readonly string[];
  readonly processContext: ProcessContext;
  /** Runs a command's body with its context. The body returns the exit code, or nothing for 0. */
  readonly runAction: (
    body: (context: CommandContext) => Promise<number | void> | void,
  ) => Promise<void>;
}

/** Parses a duration for commander, in ms. */
export function durationArgument(text: string): number {
  const durationMs = parseDuration(text);
  if (durationMs !== null) return durationMs;
  const isAmbiguous = /\d,\d/u.test(text);
  throw new CommandError("usage", `"${text}" is not a duration`, {
    why: [
      "a duration is a number and a unit, at most 24h",
      ...(isAmbiguous
        ? ["a comma before three digits is ambiguous: thousands separator or decimal mark"]
        : []),
    ],
    try: ["500ms", "5s", "1.5m"],
  });
}

/** Returns a commander parser for whole numbers. `max` is at most 2^53 - 1. */
export function wholeNumberArgument(name: string, min: number, max: number) {
  return (text: string): number => {
    const value = parseWholeNumber(text);
    if (value !== null && value >= min && value <= max) return value;
    const isAmbiguous = /\d[., ]\d/u.test(text);
    throw new CommandError(
      "usage",
      `${name}: "${text}" is not a whole number from ${min} to ${max}`,
      isAmbiguous ? { why: ["the only digit separator is _: 1000 or 1_000"] } : {},
    );
  };
}
