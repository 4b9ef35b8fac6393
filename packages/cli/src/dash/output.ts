import type { DashOptions } from "./options.ts";
import type { DrawingStyle } from "./screens/frame.ts";
import { allowsColours } from "../output/colors.ts";

export function styleOf(options: DashOptions, isTerminal: boolean): DrawingStyle {
  const colourless = options.noColor || !isTerminal;
  return {
    colours: colourless || !allowsColours(options.env) ? "none" : "256",
    ascii: options.ascii || !isUnicodeLocale(options.env),
  };
}

/** Without a locale, as in most containers, UTF-8 is assumed. */
function isUnicodeLocale(env: DashOptions["env"]): boolean {
  const localeVariables = [env["LC_ALL"], env["LC_CTYPE"], env["LANG"]];
  const locale = localeVariables.find((value) => value !== undefined && value !== "") ?? "";
  return locale === "" || /utf-?8/iu.test(locale);
}

/** Resolves once `text` is flushed, so that the process can exit. */
export function write(stream: NodeJS.WritableStream, text: string): Promise<void> {
  return new Promise((resolve) => stream.write(text, () => resolve()));
}
