import type { Compare } from "@quorate/wire";
import type { CompareOperands, CompareOperator } from "@quorate/client/lib";
import { compare, RequestError } from "@quorate/client/lib";

import { wholeNumberArgument } from "../input/command-line.ts";
import { CommandError } from "../shell/errors.ts";
import { bytesOfGoString } from "../input/go-string.ts";
import { leaseIdArgument } from "./lease-arguments.ts";
import { type LineStep, stepOf } from "./step-line.ts";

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

const PART_RULE = "an empty line ends a part: conditions, success requests, failure requests";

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
  const separatorLine = reader.line;
  const failure = await reader.read(stepOf);
  const isClosed = !reader.isAtEnd;
  if (mustReachEnd) await reader.expectEnd();
  const transaction = { compare: conditions, success, failure };
  refuseNoEffect(transaction, separatorLine);
  // etcdctl needs an empty line after the third part, so its scripts have one.
  if (success.length === 0 && failure.length > 0 && !isClosed) throw strayLine(separatorLine);
  return transaction;
}

function refuseNoEffect(transaction: TypedTransaction, separatorLine: number): void {
  if (transaction.compare.length > 0) return;
  if (transaction.failure.length > 0) {
    const message = `line ${separatorLine}: the requests after this empty line would never run`;
    throw new CommandError("usage", message, {
      why: ["they are the failure requests, but there is no condition that could be false"],
      try: ["remove the empty line"],
    });
  }
  if (transaction.success.length > 0) return;
  throw new CommandError("usage", "the transaction is empty", {
    why: [PART_RULE],
    try: ["quorate help txn"],
  });
}

function strayLine(line: number): CommandError {
  const message = `line ${line}: after this second empty line, requests run only if a condition is false`;
  return new CommandError("usage", message, {
    why: [PART_RULE],
    try: [
      "remove the line, to run them if the conditions hold",
      "end the input with an empty line, to confirm that nothing runs if they hold",
    ],
  });
}

class PartReader {
  /** The number of the last line that was read. */
  line = 0;
  isAtEnd = false;
  readonly #lines: AsyncIterator<string>;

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
      throw new CommandError("usage", `line ${this.line}: unexpected fourth part`, {
        why: [PART_RULE],
      });
    }
  }

  /** Null at the end of the input. */
  async #next(): Promise<string | null> {
    const next = await this.#lines.next();
    this.isAtEnd = next.done === true;
    if (next.done === true) return null;
    this.line += 1;
    return next.value.trim();
  }

  #parse<Parsed>(line: string, parse: (line: string) => Parsed): Parsed {
    try {
      return parse(line);
    } catch (error) {
      const isMistake = error instanceof CommandError || error instanceof RequestError;
      if (!isMistake) throw error;
      const why = [line, ...(error instanceof CommandError ? error.why : [])];
      const message = `line ${this.line}: ${error.message}`;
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
