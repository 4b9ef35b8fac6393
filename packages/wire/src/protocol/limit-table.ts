/*
 * The table of limits that a client can run into. Each export is one row. A row's `beyond` field
 * says how each API reacts when the limit is exceeded. The code takes its limits from here, and a
 * test exercises every row. `npm run fix` generates docs/reference/limits.md from the rows and the
 * headings between them.
 *
 * The rows are separate exports so that a bundler can drop unused rows.
 *
 * The state machine enforces the store's limits when it applies an entry, so all members must agree
 * on those limits. Changing one therefore needs a new version of the store's data format (a new
 * "store level").
 */
import type { Limit } from "./limit.ts";

/* ## Keys, values and requests */

export const keyBytes: Limit = {
  value: 4096,
  unit: "bytes",
  meaning: "a key, which has at least one byte",
  beyond: { native: "tooLarge", etcd: "InvalidArgument" },
};
export const valueBytes: Limit = {
  value: 1_572_864,
  unit: "bytes",
  meaning: "a value; in the etcd API, the limit on a request is reached first",
  beyond: { native: "tooLarge" },
};
export const entryBytes: Limit = {
  value: 1_638_400,
  unit: "bytes",
  meaning: "a write, as it is encoded in the log",
  beyond: { native: "tooLarge" },
};
export const etcdWriteBytes: Limit = {
  value: 1_572_864,
  unit: "bytes",
  meaning: "a write in the etcd API, as protobuf, which is also etcd's default",
  beyond: { etcd: "InvalidArgument" },
};
export const grpcMessageBytes: Limit = {
  value: 2_097_152,
  unit: "bytes",
  meaning: "any gRPC request, also after decompression",
  beyond: { grpc: "ResourceExhausted" },
};
export const jsonMessageBytes: Limit = {
  value: 3_145_728,
  unit: "bytes",
  meaning: "any request to the JSON gateway",
  beyond: { json: "ResourceExhausted" },
};
export const grpcFields: Limit = {
  value: 65_536,
  unit: "fields",
  meaning: "fields of a gRPC request, with those of its nested messages",
  beyond: { grpc: "InvalidArgument" },
};
export const jsonValues: Limit = {
  value: 32_768,
  unit: "values",
  meaning: "members of objects and items of arrays in a request to the JSON gateway",
  beyond: { json: "InvalidArgument" },
};
export const jsonNames: Limit = {
  value: 512,
  unit: "names",
  meaning: "different member names in a request to the JSON gateway, after its first 4,096 values",
  beyond: { json: "InvalidArgument" },
};
export const helloBytes: Limit = {
  value: 4096,
  unit: "bytes",
  meaning: "the body of a connection's first frame",
  beyond: { native: "disconnects" },
};
export const frameBytes: Limit = {
  value: 8_388_608,
  unit: "bytes",
  meaning: "the body of any other frame",
  beyond: { native: "disconnects" },
};
export const frameValues: Limit = {
  value: 65_536,
  unit: "values",
  meaning: "MessagePack values in a frame, apart from a transaction or its reply",
  beyond: { native: "disconnects" },
};
export const frameDepth: Limit = {
  value: 16,
  unit: "levels",
  meaning: "nesting of arrays and maps in a frame",
  beyond: { native: "disconnects" },
};

/* ## Transactions */

export const transactionOperations: Limit = {
  value: 128,
  unit: "operations",
  meaning:
    "conditions, or operations of one branch, unless `max-txn-ops` is raised; a nested transaction has this many minus the longest list of each enclosing one",
  beyond: { native: "tooManyOperations", etcd: "InvalidArgument" },
};
export const transactionDepth: Limit = {
  value: 128,
  unit: "levels",
  meaning:
    "nesting of transactions around an operation, whatever `max-txn-ops` is; each level uses one operation",
  beyond: { native: "tooManyOperations", etcd: "InvalidArgument" },
};
export const etcdTransactionValues: Limit = {
  value: 65_520,
  unit: "values",
  meaning:
    "a transaction with all nested ones, unless `max-txn-ops` is raised: each transaction or delete counts 5, a condition 6, a put 8 and a range 14",
  beyond: { etcd: "InvalidArgument" },
};
export const scannedKeys: Limit = {
  value: 100_000,
  unit: "keys",
  meaning: "keys that a transaction's reads examine",
  beyond: { native: "tooLarge", etcd: "InvalidArgument" },
};
export const rescannedKeys: Limit = {
  value: 500_000,
  unit: "keys",
  meaning:
    "keys that its conditions and deletes examine, including its own puts, beyond three times the number in the store",
  beyond: { native: "tooLarge", etcd: "InvalidArgument" },
};
export const returnedRecords: Limit = {
  value: 8000,
  unit: "records",
  meaning:
    "records in a transaction's reply, including previous values; fewer if it has more than 1,850 operations in total",
  beyond: { native: "tooLarge", etcd: "InvalidArgument" },
};
export const returnedBytes: Limit = {
  value: 6_291_456,
  unit: "bytes",
  meaning: "keys and values of those records",
  beyond: { native: "tooLarge", etcd: "InvalidArgument" },
};
export const transactionWork: Limit = {
  value: 20_000_000,
  unit: "units",
  meaning:
    "the leader's [estimate of a transaction's work](store.md#expensive-transactions); this is about a second",
  beyond: { native: "tooLarge", etcd: "InvalidArgument" },
};

/* ## Transactions with a raised `max-txn-ops` */

export const longTransactionOperations: Limit = {
  value: 10_000,
  unit: "operations",
  meaning:
    "conditions, or operations of one branch, at the [setting's](store.md#long-transactions) maximum",
  beyond: { native: "tooManyOperations", etcd: "InvalidArgument" },
};
export const longReturnedRecords: Limit = {
  value: 10_000,
  unit: "records",
  meaning: "records in the reply to a transaction that needs the setting",
  beyond: { native: "tooLarge", etcd: "InvalidArgument" },
};
export const transactionFrameValues: Limit = {
  value: 300_000,
  unit: "values",
  meaning: "MessagePack values in the frame of a transaction or its reply",
  beyond: { native: "disconnects" },
};

/* ## Leases and sessions */

export const leases: Limit = {
  value: 100_000,
  unit: "leases",
  meaning: "leases in the store",
  beyond: { native: "overloaded", etcd: "ResourceExhausted" },
};
export const leaseKeys: Limit = {
  value: 20_000,
  unit: "keys",
  meaning: "keys attached to one lease",
  beyond: { native: "tooLarge", etcd: "InvalidArgument" },
};
export const listedLeaseKeys: Limit = {
  value: 100_000,
  unit: "keys",
  meaning: "keys of all leases, when a user who may not read every key lists the leases",
  beyond: { native: "permissionDenied", etcd: "PermissionDenied" },
};
export const leaseTtlMinMs: Limit = {
  value: 2000,
  isMinimum: true,
  unit: "ms",
  meaning: "a lease's TTL",
  beyond: { native: "raises it", etcd: "raises it" },
};
export const leaseTtlMaxMs: Limit = {
  value: 9e12,
  unit: "ms",
  meaning: "a lease's TTL",
  beyond: { native: "leaseTtlTooLarge", etcd: "OutOfRange" },
};
export const sessions: Limit = {
  value: 10_000,
  unit: "sessions",
  meaning: "sessions in the cluster",
  beyond: { native: "evicts the idlest" },
};
export const sessionWrites: Limit = {
  value: 64,
  unit: "writes",
  meaning: "writes of a session whose replies the client has not acknowledged",
  beyond: { native: "overloaded" },
};

/* ## Users and roles */

export const users: Limit = {
  value: 1000,
  unit: "users",
  meaning: "users in the cluster",
  beyond: { native: "tooLarge", etcd: "InvalidArgument" },
};
export const nameCharacters: Limit = {
  value: 64,
  unit: "characters",
  meaning: "the name of a user or a role",
  beyond: { native: "invalid", etcd: "InvalidArgument" },
};
export const roles: Limit = {
  value: 1000,
  unit: "roles",
  meaning: "roles in the cluster, apart from the built-in ones",
  beyond: { native: "tooLarge", etcd: "InvalidArgument" },
};
export const grants: Limit = {
  value: 8000,
  unit: "grants",
  meaning: "grants of a role to a user, for all users together",
  beyond: { native: "tooLarge", etcd: "InvalidArgument" },
};
export const permissions: Limit = {
  value: 4000,
  unit: "permissions",
  meaning: "permissions of all roles together",
  beyond: { native: "tooLarge", etcd: "InvalidArgument" },
};
export const permissionBytes: Limit = {
  value: 1_048_576,
  unit: "bytes",
  meaning: "keys and range ends of those permissions",
  beyond: { native: "tooLarge", etcd: "InvalidArgument" },
};
export const certificates: Limit = {
  value: 4000,
  unit: "certificates",
  meaning: "certificates of all users together",
  beyond: { native: "tooLarge" },
};
export const userCertificates: Limit = {
  value: 100,
  unit: "certificates",
  meaning: "certificates of one user",
  beyond: { native: "tooLarge" },
};
export const revokedCertificates: Limit = {
  value: 2000,
  unit: "certificates",
  meaning: "revoked certificates of your own CA, apart from those in the `tls-crl` file",
  beyond: { native: "tooLarge" },
};
export const accessChanges: Limit = {
  value: 1000,
  unit: "changes",
  meaning: "changes of users and roles in one request",
  beyond: { native: "tooLarge" },
};
export const passwordBytes: Limit = {
  value: 1024,
  unit: "bytes",
  meaning: "a password, as UTF-8",
  beyond: { native: "tooLarge", etcd: "InvalidArgument" },
};
export const requestPasswords: Limit = {
  value: 32,
  unit: "passwords",
  meaning: "passwords that one request sets",
  beyond: { native: "tooLarge" },
};

/* ## Connections */

export const watches: Limit = {
  value: 50_000,
  unit: "watches",
  meaning: "watches of one connection",
  beyond: { native: "overloaded", etcd: "cancels the watch" },
};
export const subscriptions: Limit = {
  value: 16,
  unit: "subscriptions",
  meaning: "subscriptions of one connection",
  beyond: { native: "invalid" },
};
export const openCalls: Limit = {
  value: 4096,
  unit: "calls",
  meaning:
    "open calls of one HTTP/2 connection, without streams and waits for locks; the client queues further ones",
  beyond: { etcd: "waits" },
};
export const helloMs: Limit = {
  value: 5000,
  unit: "ms",
  meaning: "from connecting to the end of the handshake, including TLS",
  beyond: { native: "disconnects", etcd: "disconnects" },
};

/* ## Clients without a valid user */

export const loginMs: Limit = {
  value: 15_000,
  unit: "ms",
  meaning: "from the handshake to a login; in the etcd API, 60 s while a login is being checked",
  beyond: { native: "disconnects", etcd: "disconnects" },
};
export const anonymousCalls: Limit = {
  value: 128,
  unit: "calls",
  meaning: "open calls of one HTTP/2 connection, without streams",
  beyond: { etcd: "waits" },
};
export const anonymousMessageBytes: Limit = {
  value: 16_384,
  unit: "bytes",
  meaning: "a request in the etcd API that has no login, or needs none",
  beyond: { etcd: "ResourceExhausted" },
};

/* ## State machines */

export const commandEffectsBytes: Limit = {
  value: 33_554_432,
  unit: "bytes",
  meaning: "the changes and result of a command, or the limit of the state if that is less",
  beyond: { native: "fails the command" },
};
export const commandResultBytes: Limit = {
  value: 8_387_584,
  unit: "bytes",
  meaning: "the result of a command, which must fit into a frame",
  beyond: { native: "fails the command" },
};
export const commandKeys: Limit = {
  value: 128,
  unit: "keys",
  meaning: "different keys that a command puts or deletes",
  beyond: { native: "fails the command" },
};
export const commandKeyBytes: Limit = {
  value: 1_048_576,
  unit: "bytes",
  meaning: "those keys and their values",
  beyond: { native: "fails the command" },
};
export const callReadKeys: Limit = {
  value: 100_000,
  unit: "keys",
  meaning: "keys that a command or a query reads",
  beyond: { native: "fails the command" },
};
export const callReadBytes: Limit = {
  value: 33_554_432,
  unit: "bytes",
  meaning: "the keys that it reads and their values",
  beyond: { native: "fails the command" },
};
export const timerIdLength: Limit = {
  value: 1024,
  unit: "characters",
  meaning: "the id of a timer",
  beyond: { native: "fails the command" },
};

/* ## Fault injection */

export const faultRules: Limit = {
  value: 256,
  unit: "rules",
  meaning: "rules of one `SetFaults`",
  beyond: { native: "invalid" },
};
export const faultDelayMs: Limit = {
  value: 60_000,
  unit: "ms",
  meaning: "an injected delay",
  beyond: { native: "invalid" },
};
export const faultTtlMs: Limit = {
  value: 86_400_000,
  unit: "ms",
  meaning: "the duration of an injected fault",
  beyond: { native: "invalid" },
};
