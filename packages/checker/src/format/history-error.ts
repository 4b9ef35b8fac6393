import { QuorateError } from "@quorate/wire";

/**
 * - `notJson`: the line is not a JSON object.
 * - `badHeader`: the header has an unsupported version.
 * - `badField`: a field is missing or unexpected, or has the wrong type or range.
 * - `badTime`: an operation returns before it was called.
 */
export type HistoryErrorCode = "notJson" | "badHeader" | "badField" | "badTime";

/** A line of a history is invalid, which makes the whole history unusable. */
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
    place: ErrorOptions & { readonly line: number; readonly field?: string },
  ) {
    super(`line ${place.line}: ${message}`, place);
    this.code = code;
    this.line = place.line;
    this.field = place.field ?? null;
  }
}
