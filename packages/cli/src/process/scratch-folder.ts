import * as fs from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { observeProcess } from "./process-identity.ts";

/**
 * Makes a private temporary folder, of which a process has one at a time. Also removes those of
 * killed processes, which hold a cluster's data. In a container, they all had this process's id.
 */
export async function makeScratchFolder(purpose: "archive" | "restore"): Promise<string> {
  const pattern = new RegExp(`^quorate-${purpose}-(\\d+)-\\w{6}$`, "u");
  for (const name of await fs.readdir(tmpdir()).catch(() => [])) {
    const pid = Number(pattern.exec(name)?.[1] ?? 0);
    if (pid === 0 || (pid !== process.pid && observeProcess(pid) !== null)) continue;
    // It may belong to another user.
    await fs.rm(join(tmpdir(), name), { recursive: true }).catch(() => undefined);
  }
  return await fs.mkdtemp(join(tmpdir(), `quorate-${purpose}-${process.pid}-`));
}
