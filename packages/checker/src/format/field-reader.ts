import type { HistoryBytes } from "./operation.ts";
import { QuorateError } from "@quorate/wire";

/**
 * - `notJson`: the line is not a JSON object.
 * - `badHeader`: the header has an unsupported version.
 * - `badField`: a field is missing or unexpected, or has the wrong type or range.
 * - `badTime`: an operation returns before it was called.
 */
export type HistoryErrorCode = "notJson" | "badHeader" | "badField" | "badTime";

/**
 * A history file (the recorded client operations, one JSON object per line) has an invalid line.
 * This makes the whole file unusable.
 */
export class HistoryError extends QuorateError {
  override readonly name = "HistoryError";
  override readonly code: HistoryErrorCode;
  /** The number of the invalid line, starting at 1. */
  readonly line: number;
  /** The invalid field, such as `result.value`, or null if the error is not in a single field. */
  readonly field: string | null;

  constructor(
    code: HistoryErrorCode,
    message: string,
    options: ErrorOptions & { readonly line: number; readonly field?: string },
  ) {
    super(`line ${options.line}: ${message}`, options);
    this.code = code;
    this.line = options.line;
    this.field = options.field ?? null;
  }
}

type Fields = Readonly<Record<string, unknown>>;

const BASE64 = /^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/u;

/** Reads and validates the fields of one line of a history. */
export class FieldReader {
  readonly line: number;

  constructor(line: number) {
    this.line = line;
  }

  fail(field: string, message: string, code: HistoryErrorCode = "badField"): never {
    throw new HistoryError(code, `${field}: ${message}`, { line: this.line, field });
  }

  object(value: unknown, field: string): Fields {
    if (typeof value === "object" && value !== null && !Array.isArray(value)) {
      return value as Fields;
    }
    this.fail(field, "must be an object");
  }

  list(value: unknown, field: string): readonly unknown[] {
    if (!Array.isArray(value)) this.fail(field, "must be a list");
    return value as readonly unknown[];
  }

  /**
   * Rejects fields that are not in `known`, so that a misspelled field, such as a write's
   * precondition, is never silently ignored.
   */
  allowOnly(fields: Fields, known: readonly string[], path: string): void {
    for (const name of Object.keys(fields)) {
      if (!known.includes(name)) {
        this.fail(path === "" ? name : `${path}.${name}`, `is not one of ${known.join(", ")}`);
      }
    }
  }

  text(value: unknown, field: string): string {
    if (typeof value !== "string") this.fail(field, "must be a string");
    return value;
  }

  flag(value: unknown, field: string): boolean {
    if (typeof value !== "boolean") this.fail(field, "must be true or false");
    return value;
  }

  time(value: unknown, field: string): number {
    if (typeof value === "number" && Number.isFinite(value)) return value + 0; // -0 becomes 0
    this.fail(field, "must be a number of microseconds");
  }

  /** Reads a non-negative integer, such as a revision, a log position or a limit. */
  nonNegativeInteger(value: unknown, field: string): number {
    if (typeof value === "number" && Number.isSafeInteger(value) && value >= 0) return value + 0;
    this.fail(field, "must be an integer from 0 to 2^53 - 1");
  }

  bytes(value: unknown, field: string): HistoryBytes {
    if (typeof value === "string") {
      if (!value.isWellFormed()) this.fail(field, 'contains a lone surrogate: use {"b64": …}');
      return value;
    }
    const fields = this.object(value, field);
    const { b64 } = fields as { readonly b64?: unknown };
    if (typeof b64 !== "string" || !BASE64.test(b64) || Object.keys(fields).length !== 1) {
      this.fail(field, 'must be a string or {"b64": …} and nothing else');
    }
    return { b64 };
  }

  bytesOrNull(value: unknown, field: string): HistoryBytes | null {
    return value === null ? null : this.bytes(value, field);
  }
}
