import { randomBytes } from "node:crypto";
import * as fs from "node:fs";
import { persistFile } from "../files/index.ts";

/**
 * Writes a file that only its owner can read. After a crash it is complete or unchanged.
 *
 * `create` fails with EEXIST if the file exists. `replace` follows a symbolic link, and keeps the
 * owner of the old file if it can, so that a daemon can still read what root has replaced.
 *
 * @throws the system's error.
 */
export function writeSecretFile(path: string, text: string, mode: "create" | "replace"): void {
  const old = mode === "replace" ? fs.statSync(path, { throwIfNoEntry: false }) : undefined;
  if (old !== undefined && !old.isFile()) {
    throw Object.assign(new Error(`${path} is not a regular file`), { code: "EINVAL" });
  }
  const target = old === undefined ? path : fs.realpathSync(path);
  const temporary = `${target}.${randomBytes(4).toString("hex")}.tmp`;
  const descriptor = fs.openSync(temporary, "wx", 0o600);
  try {
    if (old !== undefined && process.getuid?.() === 0) fs.fchownSync(descriptor, old.uid, old.gid);
    fs.writeFileSync(descriptor, text);
    fs.fsyncSync(descriptor);
    if (mode === "create") moveUnlessExists(temporary, target);
    else fs.renameSync(temporary, target);
  } finally {
    fs.closeSync(descriptor);
    fs.rmSync(temporary, { force: true });
  }
  persistFile(target);
}

function moveUnlessExists(temporary: string, target: string): void {
  try {
    fs.linkSync(temporary, target);
  } catch (error) {
    // Fall back to a rename on file systems without hard links, such as a USB stick's.
    const { code = "" } = error as NodeJS.ErrnoException;
    if (!["EPERM", "ENOTSUP"].includes(code) || fs.existsSync(target)) throw error;
    fs.renameSync(temporary, target);
  }
}
