import type { Compare } from "@quorate/wire";
import type { CompareOperands, CompareOperator } from "@quorate/wire/client";
import { compare, RequestError } from "@quorate/wire/client";

import { wholeNumberArgument } from "../shell/command-line.ts";
import { leaseIdArgument } from "../commands/keys/lease-id.ts";
import { CommandError } from "../shell/errors.ts";
import { bytesOfGoString } from "../shell/go-string.ts";
import type { LineStep } from "./step-line.ts";
import { stepOf } from "./step-line.ts";

/** A transaction parsed from text. */
export interface TypedTransaction {
  readonly compare: readonly Compare[];
  readonly success: readonly LineStep[];
  readonly failure: readonly LineStep[];
}

const PARTS = {
  compare: "compares:",
  success: "success requests (get, put, del):",
  failure: "failure requests (get, put, del):",
} as const;

const TARGETS: Readonly<Record<string, keyof CompareOperands>> = {
  ver: "version",
  version: "version",
  c: "create",
  create: "create",
  m: "mod",
  mod: "mod",
  val: "value",
  value: "value",
  lease: "lease",
};
const countArgument = wholeNumberArgument("compared with", 0, Number.MAX_SAFE_INTEGER);

const CONDITION =
  /^(?<target>[a-z]+)\(\s*"(?<key>(?:[^"\\]|\\.)*)"\s*\)\s*(?<operator>!=|=|<|>)\s*(?:"(?<quoted>(?:[^"\\]|\\.)*)"|(?<bare>\w+))$/u;

interface ReadOptions {
  /** Called with the prompt before each part. */
  readonly announce: (part: string) => void;
  /** Whether any input after the transaction is an error. */
  readonly mustReachEnd: boolean;
}

/**
 * Reads a transaction in etcdctl's format: conditions, success requests and failure requests. Each
 * part ends at an empty line or at the end of the input.
 *
 * @throws CommandError `usage` with the line number.
 */
export async function readTransaction(
  lines: AsyncIterable<string>,
  { announce, mustReachEnd }: ReadOptions,
): Promise<TypedTransaction> {
  const reader = new PartReader(lines[Symbol.asyncIterator]());
  announce(PARTS.compare);
  const conditions = await reader.read(conditionOf);
  announce(PARTS.success);
  const success = await reader.read(stepOf);
  announce(PARTS.failure);
  const failure = await reader.read(stepOf);
  if (mustReachEnd) await reader.expectEnd();
  return { compare: conditions, success, failure };
}

class PartReader {
  readonly #lines: AsyncIterator<string>;
  #number = 0;

  constructor(lines: AsyncIterator<string>) {
    this.#lines = lines;
  }

  /** Parses the lines up to the next empty one. */
  async read<Parsed>(parse: (line: string) => Parsed): Promise<Parsed[]> {
    const parsed: Parsed[] = [];
    for (;;) {
      const line = await this.#next();
      if (line === null || line === "") return parsed;
      parsed.push(this.#parse(line, parse));
    }
  }

  /** Without this check, an extra empty line would silently drop the requests after it. */
  async expectEnd(): Promise<void> {
    for (let line = await this.#next(); line !== null; line = await this.#next()) {
      if (line === "") continue;
      throw new CommandError("usage", `line ${this.#number}: unexpected fourth part`, {
        why: ["an empty line ends a part: conditions, success requests, failure requests"],
      });
    }
  }

  /** Null at the end of the input. */
  async #next(): Promise<string | null> {
    const next = await this.#lines.next();
    if (next.done === true) return null;
    this.#number += 1;
    return next.value.trim();
  }

  #parse<Parsed>(line: string, parse: (line: string) => Parsed): Parsed {
    try {
      return parse(line);
    } catch (error) {
      const isMistake = error instanceof CommandError || error instanceof RequestError;
      if (!isMistake) throw error;
      const why = [line, ...(error instanceof CommandError ? error.why : [])];
      const message = `line ${this.#number}: ${error.message}`;
      throw new CommandError("usage", message, { why, cause: error });
    }
  }
}

function conditionOf(line: string): Compare {
  const { target = "", key = "", operator, quoted, bare } = CONDITION.exec(line)?.groups ?? {};
  const keyBytes = bytesOfGoString(key);
  const operand = quoted === undefined ? Buffer.from(bare ?? "") : bytesOfGoString(quoted);
  const what = TARGETS[target];
  if (operator === undefined || what === undefined || keyBytes === null || operand === null) {
    throw new CommandError("usage", 'expected a condition, such as mod("key") > "0"', {
      why: [`a condition compares one of ${Object.keys(TARGETS).join(", ")} using =, !=, < or >`],
    });
  }
  const by = operator as CompareOperator;
  if (what === "value") return compare(keyBytes, what, by, operand);
  const text = Buffer.from(operand).toString("utf8");
  if (what === "lease") {
    return compare(keyBytes, what, by, /^0+$/u.test(text) ? null : leaseIdArgument(text));
  }
  return compare(keyBytes, what, by, countArgument(text));
}
