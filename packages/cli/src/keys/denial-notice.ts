import { denialCode } from "@quorate/client/credentials";
import type { Printer } from "../output/printer.ts";

/** Explains why a watch is silent while it waits for its credentials or its permission to be restored. */
export function denialNotice(printer: Printer): (error: Error) => void {
  let shown: string | null = null;
  return (error) => {
    const code = denialCode(error);
    if (code === null || code === shown) return;
    shown = code;
    printer.note(`${error.message}; retrying for a minute`);
  };
}
