import type { ByteText, EtcdOperation, RequestOp } from "../operations.ts";

const PATHS: Readonly<Record<EtcdOperation["kind"], string>> = {
  put: "kv/put",
  range: "kv/range",
  deleteRange: "kv/deleterange",
  txn: "kv/txn",
  compact: "kv/compaction",
  leaseGrant: "lease/grant",
  leaseRevoke: "lease/revoke",
  leaseKeepAlive: "lease/keepalive",
  leaseTimeToLive: "lease/timetolive",
  leaseLeases: "lease/leases",
};

const OPS = {
  put: "requestPut",
  range: "requestRange",
  deleteRange: "requestDeleteRange",
  txn: "requestTxn",
} as const;

/** An operation as etcd's JSON gateway wants it. */
export function toGateway(operation: EtcdOperation): { path: string; body: string } {
  const path = `/v3/${PATHS[operation.kind]}`;
  if (!("id" in operation)) return { path, body: toJson(operation) };
  const { id, ...fields } = operation;
  const ttl = "ttl" in fields ? { TTL: fields.ttl } : {};
  return { path, body: toJson({ ...fields, ID: id, ...ttl }) };
}

/** Bytes become base64, and the operations of a transaction say in a field what they are. */
export function toJson(request: object): string {
  return JSON.stringify(request, (name, value: unknown) => {
    switch (name) {
      case "kind":
        return undefined;
      case "key":
      case "rangeEnd":
      case "value":
        return Buffer.from(value as ByteText, "latin1").toString("base64");
      case "success":
      case "failure":
        return (value as readonly RequestOp[]).map((op) =>
          op.kind === "empty" ? {} : { [OPS[op.kind]]: op },
        );
      default:
        return value;
    }
  });
}
