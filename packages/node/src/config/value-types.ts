/*
 * The value types of a node's settings. Each has a `parse` function, for flags, environment
 * variables and files. Most also have a `check`, for a configuration object that is built in code
 * and so is never parsed.
 */
import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { resolve } from "node:path";
import { isIdentifier } from "@quorate/wire";
import { parseAddress } from "@quorate/wire/net";
import { expandHome, parseWholeNumber } from "@quorate/wire/text";
import { parseEtcdAdvertise } from "./etcd-config.ts";
import type { Member } from "./initial-cluster.ts";
import { parseMembers } from "./initial-cluster.ts";
import type { Parsed } from "./parsed.ts";
import { show } from "./parsed.ts";

/** Log levels, from least to most verbose. */
export const LOG_LEVELS = ["silent", "fatal", "error", "warn", "info", "debug", "trace"] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];

/** A validation function, and a description of the valid values for use in error messages. */
export type Check = readonly [isValid: (value: unknown) => boolean, expected: string];

export interface ValueType<T> {
  /**
   * The word that stands for the value in `--help`, such as `FILE`. Null for a boolean flag, which
   * takes no value.
   */
  readonly placeholder: string | null;
  /** The smallest and the largest value of a number. */
  readonly range?: readonly [min: number, max: number];
  readonly parse: (raw: unknown) => Parsed<T>;
  /**
   * Validates a value in a configuration object that was built in code. Unlike `parse`, it does not
   * enforce `range`.
   */
  readonly check?: Check;
}

const isName = (value: unknown): boolean => typeof value === "string" && isIdentifier(value);
const isAddress = (value: unknown): boolean =>
  typeof value === "string" && parseAddress(value) !== null;
const isWholeNumber = (value: unknown): boolean =>
  Number.isSafeInteger(value) && Number(value) >= 0;

export const WHOLE_NUMBER: Check = [isWholeNumber, "a whole number"];
/** Fractions are allowed, and Infinity means no limit. */
export const POSITIVE: Check = [
  (value) => typeof value === "number" && value > 0,
  "a number above 0",
];

/** Strips surrounding whitespace, including the CR from a script that was saved on Windows. */
const trimmed = (raw: unknown): string => (typeof raw === "string" ? raw.trim() : "");
const parseSuccess = <T>(value: T): Parsed<T> => ({ kind: "value", value });

function parseFailure(raw: unknown, problem: string, remedy: string): Parsed<never> {
  return { kind: "fault", problem: `${show(raw)} ${problem}`, remedy };
}

/**
 * A string setting. A value that is set in code must already be in its parsed form: "n1" is valid,
 * but " n1" is not.
 */
function canonicalString(
  placeholder: string,
  expected: string,
  parse: (raw: unknown) => Parsed<string>,
): ValueType<string> {
  const isValid = (value: unknown): boolean => {
    const parsed = parse(value);
    return parsed.kind === "value" && parsed.value === value;
  };
  return { placeholder, parse, check: [isValid, expected] };
}

export function identifier(placeholder: string, example: string): ValueType<string> {
  const problem = "is not 1 to 64 characters (A-Z a-z 0-9 . _ -), starting with a letter or digit";
  return canonicalString(placeholder, "a name like n1", (raw) =>
    isName(trimmed(raw))
      ? parseSuccess(trimmed(raw))
      : parseFailure(raw, problem, `a name such as ${example}`),
  );
}

export const ADDRESS: ValueType<string> = {
  placeholder: "HOST:PORT",
  parse: (raw) =>
    isAddress(trimmed(raw))
      ? parseSuccess(trimmed(raw))
      : parseFailure(raw, "is not host:port", "an address such as 127.0.0.1:7001 or [::1]:7001"),
  check: [isAddress, "host:port"],
};

export function portOrAddress(examplePort: number): ValueType<string> {
  return canonicalString("[HOST:]PORT", "host:port, or a port as a string", (raw) => {
    const value = typeof raw === "number" ? String(raw) : trimmed(raw);
    if (isAddress(/^\d+$/u.test(value) ? `localhost:${value}` : value)) return parseSuccess(value);
    const remedy = `${examplePort} for the host that the node listens on, or an address such as 0.0.0.0:${examplePort}`;
    return parseFailure(raw, "is neither a port nor host:port", remedy);
  });
}

export const ADDRESS_OR_URL: ValueType<string> = canonicalString(
  "HOST:PORT",
  "host:port, or a URL without a path",
  parseEtcdAdvertise,
);

export const MEMBERS: ValueType<readonly Member[]> = {
  placeholder: "n1=HOST:PORT,…",
  parse: parseMembers,
  check: [(value) => Array.isArray(value) && value.every(isMember), "a list of {id, address}"],
};

function isMember(member: Partial<Member> | null): boolean {
  return typeof member === "object" && isName(member?.id) && isAddress(member?.address);
}

/** An absolute path. */
export const FILE: ValueType<string> = {
  placeholder: "FILE",
  parse: (raw) => {
    if (typeof raw !== "string" || raw === "" || raw.includes("\0")) {
      return parseFailure(raw, "is not a path", "the path of a file or directory");
    }
    const value = expandHome(raw, homedir, existsSync);
    if (!/^[~$]/u.test(value) || existsSync(value)) return parseSuccess(resolve(value));
    const remedy = `the full path, or ${show(`./${raw}`)} if that is really its name`;
    return parseFailure(raw, "begins with something that only a shell expands", remedy);
  },
  check: [(value) => typeof value === "string" && value !== "", "a path"],
};

/**
 * The path of a PEM file. A user may pass the file's contents by mistake. The error does not quote
 * the value, because those contents can include a private key.
 */
export const PEM_FILE: ValueType<string> = {
  ...FILE,
  parse: (raw) =>
    typeof raw === "object" || (typeof raw === "string" && raw.includes("-----BEGIN"))
      ? {
          kind: "fault",
          problem: "is not a path",
          remedy: "the path of the file, not its contents",
        }
      : FILE.parse(raw),
};

export function wholeNumber(unit: string, min: number, max: number): ValueType<number> {
  return {
    placeholder: { milliseconds: "MS", bytes: "BYTES" }[unit] ?? "N",
    range: [min, max],
    parse: (raw) => {
      const isNumberOrString = typeof raw === "number" || typeof raw === "string";
      const value = isNumberOrString ? parseWholeNumber(String(raw)) : null;
      if (value !== null && value >= min && value <= max) return parseSuccess(value);
      const range = `from ${min} to ${max}`;
      return parseFailure(raw, `is not a whole number of ${unit} ${range}`, `a number ${range}`);
    },
    check:
      min === 0
        ? WHOLE_NUMBER
        : [(value) => isWholeNumber(value) && value !== 0, "a whole number above 0"],
  };
}

export const SWITCH: ValueType<boolean> & { readonly default: false } = {
  placeholder: null,
  default: false,
  parse: (raw) =>
    typeof raw === "boolean"
      ? parseSuccess(raw)
      : parseFailure(raw, "is neither true nor false", "true or false"),
  check: [(value) => typeof value === "boolean", "true or false"],
};

export const LOG_LEVEL: ValueType<LogLevel> = {
  placeholder: "LEVEL",
  parse: (raw) => {
    const level = LOG_LEVELS.find((candidate) => candidate === trimmed(raw));
    return level === undefined
      ? parseFailure(raw, "is not a log level", LOG_LEVELS.join(", "))
      : parseSuccess(level);
  },
  check: [(value) => LOG_LEVELS.some((level) => level === value), LOG_LEVELS.join(", ")],
};
