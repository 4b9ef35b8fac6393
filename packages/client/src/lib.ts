/**
 * The client's entry point for the other packages of this repository. It is not bundled, so it
 * shares their `@quorate/wire` classes. When running from source, both `@quorate/client/lib` and
 * `@quorate/client/credentials` resolve to this file. package.json covers them with one export
 * pattern, because it must not name a file that the published package lacks.
 */
export * from "./credentials.ts";
export * from "./index.ts";
export { readEntries, saveBackupWithHistory } from "./backup/read-entries.ts";
export { systemPlatform } from "./runtime/client-platform.ts";
