import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";

import { bootstrapDirectory } from "../../src/storage/index.ts";
import { bootstrapOptions } from "./data-place.ts";

const DISK_MIB = 32;

/** A data directory on a small file system, and a path to fill it. Null if the test is skipped. */
export function smallDisk(t: TestContext): { directory: string; ballast: string } | null {
  const folder = fs.mkdtempSync(join(tmpdir(), "quorate-full-"));
  // Lazily: the test's own files may still be closing.
  const unmount = (): void => {
    spawnSync("umount", ["-l", folder], { stdio: "ignore" });
  };
  const interrupted = (): void => {
    unmount();
    process.exit(130);
  };
  const signals = ["SIGINT", "SIGTERM"] as const;
  for (const signal of signals) process.on(signal, interrupted);
  t.after(() => {
    for (const signal of signals) process.off(signal, interrupted);
    unmount();
    fs.rmSync(folder, { recursive: true, force: true });
  });
  const options = ["-t", "tmpfs", "-o", `size=${DISK_MIB}m,nr_inodes=256`, "quorate-test", folder];
  if (process.platform !== "linux" || spawnSync("mount", options).status !== 0) {
    t.skip("needs the right to mount a tmpfs");
    return null;
  }
  const directory = join(folder, "data");
  bootstrapDirectory(bootstrapOptions(directory));
  return { directory, ballast: join(folder, "ballast") };
}

/** Creates a folder at `ballast` whose files take all of its disk's inodes. */
export function useUpInodes(ballast: string): void {
  fs.mkdirSync(ballast);
  const fill = (): never => {
    for (let count = 0; ; count += 1) fs.writeFileSync(join(ballast, String(count)), "");
  };
  assert.throws(fill, { code: "ENOSPC" });
}
