import { createHash } from "node:crypto";
import * as fs from "node:fs/promises";
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";

import { observeProcess, pidNamespaceId } from "./process-identity.ts";

/** The files that a restore and the archiver write. Nothing else is ever removed. */
const OWN_FILE = /^(?:backup|full\.snap(?:\.[\da-f]{8}\.partial)?)$/u;
const TOUCH_EVERY_MS = 600_000;
/**
 * A folder that has not been touched for this long counts as abandoned. This is needed for folders
 * of other hosts or containers, whose processes cannot be checked.
 */
const ABANDONED_MS = 86_400_000;

/**
 * Makes a private temporary folder. A process may have only one at a time. Also removes the folders
 * left behind by killed processes, so that no copy of a cluster's data stays on the disk.
 */
export async function makeScratchFolder(purpose: "archive" | "restore"): Promise<string> {
  const startTime = observeProcess(process.pid)?.startTime ?? "";
  const hash = createHash("sha256").update(`${hostname()} ${pidNamespaceId(startTime)}`);
  const ownNamespace = hash.digest("hex").slice(0, 16);
  const prefix = `quorate-${purpose}-scratch`;
  const pattern = new RegExp(`^${prefix}-([\\da-f]{16})-(\\d+)-\\w{6}$`, "u");
  for (const name of await fs.readdir(tmpdir()).catch(() => [])) {
    const [, namespace, pid] = pattern.exec(name) ?? [];
    if (namespace === undefined) continue;
    const canCheckProcess = namespace === ownNamespace && startTime !== "";
    const hasExited = Number(pid) === process.pid || observeProcess(Number(pid)) === null;
    await removeIfAbandoned(join(tmpdir(), name), canCheckProcess && hasExited).catch(
      () => undefined,
    );
  }
  const folder = await fs.mkdtemp(join(tmpdir(), `${prefix}-${ownNamespace}-${process.pid}-`));
  // Touch the folder regularly, so that it does not look abandoned. The timer ends once the caller
  // has removed the folder.
  const timer = setInterval(() => {
    fs.utimes(folder, new Date(), new Date()).catch(() => clearInterval(timer));
  }, TOUCH_EVERY_MS).unref();
  return folder;
}

async function removeIfAbandoned(folder: string, hasExited: boolean): Promise<void> {
  const stats = await fs.lstat(folder);
  if (!stats.isDirectory() || stats.uid !== process.geteuid?.()) return;
  if (!hasExited && Date.now() - stats.mtimeMs < ABANDONED_MS) return;
  for (const name of await fs.readdir(folder)) {
    if (OWN_FILE.test(name)) await fs.unlink(join(folder, name));
  }
  await fs.rmdir(folder);
}
