import { denialCode } from "@quorate/client/credentials";
import type { Printer } from "../output/printer.ts";

/**
 * Returns an error handler for a watch. If the watch is retrying because its credentials or
 * permissions were rejected, the handler prints a note, so that the user knows why no events
 * arrive.
 */
export function createAccessDeniedReporter(printer: Printer): (error: Error) => void {
  let lastShownCode: string | null = null;
  return (error) => {
    const code = denialCode(error);
    if (code === null || code === lastShownCode) return;
    lastShownCode = code;
    printer.note(`${error.message}; retrying for a minute`);
  };
}
