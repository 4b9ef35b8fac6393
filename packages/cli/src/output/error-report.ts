import { visibleLines, visibleText } from "@quorate/wire/text";

import type { CommandError } from "../shell/errors.ts";
import { jsonDocument } from "./json.ts";
import type { Printer } from "./printer.ts";

/** Formats an error as `error:`, `why:` and `try:` lines. */
export function errorLines(error: CommandError, printer: Printer): string[] {
  const lines = [`${printer.paintError("bad", "error:")} ${visibleLines(error.message)}`];
  error.why.forEach((fact, offset) => {
    lines.push(`${offset === 0 ? "  why:  " : "        "}${visibleLines(fact)}`);
  });
  const remedies = error.remedies.map((remedy) => printer.hints.in(visibleText(remedy)));
  if (remedies.length > 0) lines.push(`  try:  ${remedies.join("   ·   ")}`);
  return lines;
}

/** Writes the error to stderr: as text, or with `-o json` as a document with the same fields. */
export function printError(printer: Printer, error: CommandError, exitCode: number): void {
  if (printer.format !== "json") {
    printer.error(`${errorLines(error, printer).join("\n")}\n`);
    return;
  }
  const fields = { code: error.code, exitCode, what: error.message };
  const remedies = error.remedies.map((remedy) => printer.hints.in(remedy));
  printer.error(jsonDocument("Error", { ...fields, why: error.why, try: remedies }));
}
