import { fstatSync } from "node:fs";

import { CommandError } from "../shell/errors.ts";

/**
 * Rejects a folder as standard input, as in `quorate put key - < folder`. Node would read it as an
 * empty file.
 */
export function checkInput(stdin: NodeJS.ReadableStream): void {
  const isFolder =
    "fd" in stdin && typeof stdin.fd === "number" && fstatSync(stdin.fd).isDirectory();
  if (isFolder) throw new CommandError("usage", "standard input is a folder, not a file");
}
