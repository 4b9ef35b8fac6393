import type { SeededRandom } from "@quorate/wire/random";
import type { CostLimit } from "./cost.ts";

/** Returns a mutated copy of `input`. It may splice in parts of `other`, a second input. */
export type Mutation = (input: Uint8Array, random: SeededRandom, other: Uint8Array) => Uint8Array;

/** Makes an input about `bytes` larger, by repeating or nesting a part of it. */
export type Amplifier = (input: Uint8Array, random: SeededRandom, bytes: number) => Uint8Array;

/** A fuzz target: code that parses untrusted bytes. */
export interface Target {
  readonly name: string;
  /** Valid inputs to start from. Each must be accepted. */
  readonly seeds: readonly Uint8Array[];
  /** Mutations that know the format. */
  readonly mutations: readonly Mutation[];
  /** Amplifiers that know the format. */
  readonly amplifiers?: readonly Amplifier[];
  /** Default: `INPUT_MAX_BYTES`. */
  readonly inputMaxBytes?: number;
  /** Overrides of `COST_LIMIT`. */
  readonly cost?: Partial<CostLimit>;
  /**
   * Runs the code on the input, and returns a label for its behaviour that starts with "ok" or
   * "refused". An input with a new label is added to the corpus. It must be deterministic.
   *
   * @throws any unexpected error of the code, or {@link PropertyViolation} if a property does not
   * hold.
   */
  readonly check: (input: Uint8Array) => string | Promise<string>;
  /** Splits an input into parts that minimisation can remove independently. */
  readonly partsOf?: (input: Uint8Array) => Uint8Array[];
  readonly close?: () => Promise<void>;
}

/** A property that does not hold for an input. */
export class PropertyViolation extends Error {
  override readonly name = "PropertyViolation";
}

/** Throws {@link PropertyViolation} unless `condition` holds. */
export function assertProperty(condition: boolean, message: () => string): asserts condition {
  if (!condition) throw new PropertyViolation(message());
}

/** The start of an error message, without its numbers and quotations. */
export function normalizeMessage(message: string): string {
  return message
    .slice(0, 200)
    .replaceAll(/"[^"]*"|\d+/gu, "#")
    .slice(0, 60);
}

/** An input that caused a failure. */
export interface Finding {
  readonly target: string;
  readonly seed: string;
  /** The failure: the name and message of the error, or a timeout. */
  readonly what: string;
  readonly stack: string | null;
  /** The smallest input found that causes the same failure. */
  readonly input: Uint8Array;
}

/** The key that deduplicates findings: the description without its numbers and quoted strings. */
export function findingKind(what: string): string {
  return what
    .replaceAll(/"(?:[^"\\]|\\.)*"/gu, '"…"')
    .replaceAll(/\d+/gu, "#")
    .slice(0, 160);
}
