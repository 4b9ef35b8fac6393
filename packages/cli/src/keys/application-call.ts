import { inspect } from "node:util";
import { readReplyFailure, readReplyStatus, readReplyValue } from "@quorate/wire";
import { visibleText } from "@quorate/wire/text";
import type { CommandContext } from "../input/context.ts";
import { jsonBytes, type JsonValue } from "../output/json.ts";
import { CommandError } from "../shell/errors.ts";
import { RecordPrinter } from "./record-printer.ts";

export const ARGUMENT_HELP = "for a typed application: the argument, as JSON";

/**
 * Builds the text of a call to the user's state machine, such as `deposit {"amount":5}`. A "typed"
 * application has named commands and queries, and parses this text. Any other application gets it
 * as plain bytes, so the CLI need not know which kind is running.
 */
export function joinNameAndArgument(name: string, json: string | undefined): string {
  if (json === undefined) return name;
  try {
    JSON.parse(json);
  } catch {
    throw new CommandError("usage", "the argument is not JSON", {
      why: [`Write an object as '{"name":"ann"}', and a string as '"ann"'.`],
    });
  }
  return `${name} ${json}`;
}

/**
 * Prints an application's reply, unless the output format is JSON. Returns the extra fields for the
 * JSON output: `result` for a typed application, otherwise none.
 * @throws CommandError if a typed application did not accept the call.
 */
export async function printReply(
  { printer }: CommandContext,
  reply: Uint8Array,
): Promise<Record<string, JsonValue>> {
  const typedResultJson = readReplyStatus(reply) === null ? null : toJson(readResult(reply));
  if (printer.format !== "json") {
    const recordPrinter = new RecordPrinter(printer);
    await recordPrinter.value(
      typedResultJson === null ? reply : Buffer.from(typedResultJson ?? "ok"),
    );
    await recordPrinter.end();
  }
  return typedResultJson === null
    ? {}
    : { result: JSON.parse(typedResultJson ?? "null") as JsonValue };
}

function readResult(reply: Uint8Array): unknown {
  const failure = readReplyFailure(reply);
  if (failure !== null) {
    const exitReason = failure.cause === "invalidCall" ? "usage" : "failed";
    throw new CommandError(exitReason, visibleText(failure.message));
  }
  const value = readReplyValue(reply);
  if (readReplyStatus(reply) === "ok") return value;
  throw new CommandError("failed", visibleText([...new Set(value as string[])].join(": ")));
}

export function toJson(result: unknown): string | undefined {
  try {
    return JSON.stringify(result, replaceForJson);
  } catch {
    // The result may have cycles, which JSON cannot represent. The command has already been
    // applied, so printing must not fail.
    return JSON.stringify(inspect(result));
  }
}

function replaceForJson(this: Record<string, unknown>, key: string, value: unknown): unknown {
  // `JSON.stringify` calls `toJSON` before this replacer, so a Buffer arrives in `value` as a plain
  // object. `this[key]` is still the Buffer.
  const original = this[key];
  if (original instanceof Uint8Array) return jsonBytes(original);
  if (value instanceof Map) {
    const object = Object.fromEntries(value);
    // Keys such as 1 and "1" would become one property.
    return Object.keys(object).length === value.size ? object : [...value];
  }
  if (value instanceof Set) return [...value];
  const hasNoJsonForm =
    typeof value === "bigint" || (typeof value === "number" && !Number.isFinite(value));
  return hasNoJsonForm ? String(value) : value;
}
