import { existsSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { QuorateServer } from "./server.ts";

/**
 * Saves the trace of a node that a bug is about to end, for `quorate record --from`. A data directory has
 * two such files, however often it happens: of the first time, which may be the cause, and of the latest.
 * Returns its path; null: it could not be written.
 */
export function saveLastTrace(server: Pick<QuorateServer, "trace">): string | null {
  try {
    const { incarnation, lines } = server.trace();
    const stem = join(tmpdir(), `quorate-trace-${incarnation}`);
    const path = existsSync(`${stem}.jsonl`) ? `${stem}-latest.jsonl` : `${stem}.jsonl`;
    rmSync(path, { force: true });
    // Never through a link that another user has put there.
    writeFileSync(path, lines, { flag: "wx", mode: 0o600 });
    return path;
  } catch {
    return null;
  }
}
