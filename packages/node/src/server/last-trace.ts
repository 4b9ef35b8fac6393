import { existsSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { persistFile } from "@quorate/wire/files";
import type { QuorateServer } from "./server.ts";

/**
 * Saves the node's trace of recent Raft events before the node exits because of a bug. `quorate
 * record --from` reads the file. The file is named after the data directory's id (`incarnation`).
 * At most two files are kept per id, for the first crash and the latest crash. The first crash may
 * have caused the later crashes. Returns the path, or null if the file could not be written.
 */
export function saveLastTrace(server: Pick<QuorateServer, "trace">): string | null {
  try {
    const { incarnation, lines } = server.trace();
    const stem = join(tmpdir(), `quorate-trace-${incarnation}`);
    const path = existsSync(`${stem}.jsonl`) ? `${stem}-latest.jsonl` : `${stem}.jsonl`;
    rmSync(path, { force: true });
    // "wx" never follows a symlink that another user has planted.
    writeFileSync(path, lines, { flag: "wx", mode: 0o600 });
    persistFile(path);
    return path;
  } catch {
    return null;
  }
}
