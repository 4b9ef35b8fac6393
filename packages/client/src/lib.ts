/**
 * The library before bundling, which shares its classes with the other packages' wire. They import it as
 * `@quorate/client/lib` and `/credentials`. The manifest has one pattern for both, which leads here when
 * sources are run, because it must not name a file that the published package lacks.
 */
export * from "./credentials.ts";
export * from "./index.ts";
export { readEntries, saveBackupWithHistory } from "./backup/read-entries.ts";
export { systemPlatform } from "./runtime/client-platform.ts";
