import { readFileSync, statSync } from "node:fs";

import * as pki from "@quorate/wire/pki";
import type { ClusterKey } from "@quorate/wire/pki";
import { decodeFile } from "@quorate/wire/text";

import { CommandError } from "../shell/errors.ts";
import { withFileErrors, withFileErrorsOrNull } from "../shell/file-failure.ts";

const KEY_FILE_MAX_BYTES = 65_536;

/** Null if there is no such file. @throws CommandError if it is not a cluster key. */
export function readKeyFile(path: string): ClusterKey | null {
  const stats = withFileErrorsOrNull(path, "read", () => statSync(path));
  if (stats === null) return null;
  if (!stats.isFile() || stats.size > KEY_FILE_MAX_BYTES) {
    throw new CommandError("failed", `${path} is not a cluster key`);
  }
  try {
    return pki.parseClusterKey(
      decodeFile(withFileErrors(path, "read", () => readFileSync(path))) ?? "",
    );
  } catch (error) {
    if (!(error instanceof pki.ClusterKeyError)) throw error;
    throw new CommandError("failed", `${path} ${error.message}`, { cause: error });
  }
}
