/**
 * The unbundled library, which uses the same `@quorate/wire` classes as the other packages. They
 * import it as `@quorate/client/lib` and `/credentials`. package.json has one export pattern for
 * both, which resolves to this file when running from source, because it must not name a file that
 * the published package lacks.
 */
export * from "./credentials.ts";
export * from "./index.ts";
export { readEntries, saveBackupWithHistory } from "./backup/read-entries.ts";
export { systemPlatform } from "./runtime/client-platform.ts";
