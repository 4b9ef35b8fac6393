import { existsSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { QuorateServer } from "./server.ts";

/**
 * Saves the node's trace before it exits because of a bug, for `quorate record --from`. At most two
 * files are kept per data directory: the first crash, which may be the cause, and the latest.
 * Returns the path, or null if the file could not be written.
 */
export function saveLastTrace(server: Pick<QuorateServer, "trace">): string | null {
  try {
    const { incarnation, lines } = server.trace();
    const stem = join(tmpdir(), `quorate-trace-${incarnation}`);
    const path = existsSync(`${stem}.jsonl`) ? `${stem}-latest.jsonl` : `${stem}.jsonl`;
    rmSync(path, { force: true });
    // "wx" never follows a symlink that another user has planted.
    writeFileSync(path, lines, { flag: "wx", mode: 0o600 });
    return path;
  } catch {
    return null;
  }
}
