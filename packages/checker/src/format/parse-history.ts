import { parseShallowJson } from "@quorate/wire/text";
import { FieldReader, HistoryError } from "./field-reader.ts";
import type { History, HistoryHeader, InitialEntry, Operation } from "./operation.ts";
import { readOperation } from "./parse-operation.ts";

type Fields = Readonly<Record<string, unknown>>;

const NO_HEADER: HistoryHeader = { history: 1 };

/**
 * Parses a history from NDJSON lines: an optional header, then operations in any order. Skips blank
 * lines. Rejects with a {@link HistoryError} that names the invalid line.
 */
export async function parseHistory(
  lines: AsyncIterable<string> | Iterable<string>,
): Promise<History> {
  const operations: Operation[] = [];
  let header = NO_HEADER;
  let line = 0;
  let isFirst = true;
  for await (const text of lines) {
    line++;
    if (text === "" || text.trim() === "") continue;
    const read = new FieldReader(line);
    // Files saved on Windows may start with a byte-order mark, which JSON does not allow.
    const fields = parseLine(read, line === 1 ? text.replace(/^\ufeff/u, "") : text);
    if (isFirst && "history" in fields) header = readHeader(read, fields);
    else operations.push(readOperation(read, fields));
    isFirst = false;
  }
  return { header, operations };
}

function parseLine(read: FieldReader, text: string): Fields {
  let value: unknown;
  try {
    value = parseShallowJson(text);
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new HistoryError("notJson", `is not JSON: ${reason}`, { line: read.line, cause });
  }
  if (typeof value === "object" && value !== null && !Array.isArray(value)) return value as Fields;
  throw new HistoryError("notJson", "must be a JSON object", { line: read.line });
}

function readHeader(read: FieldReader, fields: Fields): HistoryHeader {
  read.allowOnly(fields, ["history", "note", "initial"], "");
  if (fields["history"] !== 1) {
    read.fail("history", "only version 1 of the format is supported", "badHeader");
  }
  const { note, initial } = fields as { readonly note?: unknown; readonly initial?: unknown };
  const entries = initial === undefined ? [] : read.list(initial, "initial");
  return {
    history: 1,
    ...(note === undefined ? {} : { note: read.text(note, "note") }),
    ...(initial === undefined
      ? {}
      : { initial: entries.map((entry, at) => readInitial(read, entry, `initial[${at}]`)) }),
  };
}

function readInitial(read: FieldReader, value: unknown, path: string): InitialEntry {
  const entry = read.object(value, path);
  read.allowOnly(entry, ["key", "value", "revision"], path);
  const key = read.bytes(entry["key"], `${path}.key`);
  const pair = { key, value: read.bytes(entry["value"], `${path}.value`) };
  if (entry["revision"] === undefined) return pair;
  return { ...pair, revision: read.count(entry["revision"], `${path}.revision`) };
}
