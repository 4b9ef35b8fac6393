import { realpathSync } from "node:fs";
import { tmpdir } from "node:os";

/**
 * The folder for the tests' files. They create Unix sockets, whose paths have at most 104 bytes, and
 * compare paths with the output of commands, which resolve links and quote unusual characters. So a
 * long or unusual `TMPDIR`, such as that of macOS, is replaced by `/tmp`.
 */
export function temporaryRoot(): string {
  const folder = realpathSync(tmpdir());
  return /^[\w./-]{1,20}$/u.test(folder) ? folder : realpathSync("/tmp");
}
