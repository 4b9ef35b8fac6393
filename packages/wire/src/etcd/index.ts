/* etcd's v3 API on the wire. Import it as a namespace: many names are also those of the native protocol. */
export * from "./field-reader.ts";
export * from "./message.ts";
export * from "./methods.ts";
export * from "./status.ts";
export * from "./messages/shared.ts";
export * from "./messages/kv.ts";
export * from "./messages/watch.ts";
export * from "./messages/lease.ts";
export * from "./messages/concurrency.ts";
export * from "./messages/cluster.ts";
export * from "./messages/maintenance.ts";
export * from "./messages/auth.ts";
export * from "./client.ts";
export * from "./client-call.ts";
