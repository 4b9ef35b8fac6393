import { type FileHandle, open } from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import type { TestContext } from "node:test";

export function systemError(code: string): Error {
  return Object.assign(new Error(`${code}: injected`), { code, syscall: "write" });
}

/** Replaces a function of one of Node's modules until the test ends, also for named imports. */
export function mockBuiltin<Module, Name extends keyof Module>(
  t: TestContext,
  module: Module,
  name: Name,
  replacement: Module[Name],
): void {
  const original = module[name];
  module[name] = replacement;
  syncBuiltinESMExports();
  t.after(() => {
    module[name] = original;
    syncBuiltinESMExports();
  });
}

/** The prototype of all open files, which Node does not export. */
export async function fileHandles(): Promise<FileHandle> {
  await using handle = await open(import.meta.filename);
  return Object.getPrototypeOf(handle) as FileHandle;
}
