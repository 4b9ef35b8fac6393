/*
 * Every client request, by type. All other lists of requests are derived from these exports, so the
 * modules below must export no other values.
 */
export * from "./access.ts";
export * from "./backup.ts";
export * from "./changes.ts";
export * from "./cluster.ts";
export * from "./founding.ts";
export * from "./keys.ts";
export * from "./lab.ts";
export * from "./leases.ts";
export * from "./overview.ts";
export * from "./sessions.ts";
export * from "./state-machine.ts";
