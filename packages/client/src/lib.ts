/**
 * The client's entry point for the other packages of this repository. It is not bundled, so it
 * shares their `@quorate/wire` classes.
 * It also re-exports credentials.ts, because `@quorate/client/credentials` resolves to this file
 * too when running from source. package.json maps both paths with the wildcard export `./*`.
 * Explicit exports would name files that the published package does not contain.
 */
export * from "./credentials.ts";
export * from "./index.ts";
export { raiseRevision } from "./backup/raise-revision.ts";
export { readEntries, saveBackupWithHistory } from "./backup/read-entries.ts";
export { isLockKey } from "./locks/lock-key.ts";
export { busiestClients, listFolders } from "./recipes/overview.ts";
export { processName, systemPlatform } from "./runtime/client-platform.ts";
export { abandonLease } from "./store/lease.ts";
export { incrementKey } from "./recipes/increment-key.ts";
export { readListingPage } from "./recipes/listing.ts";
