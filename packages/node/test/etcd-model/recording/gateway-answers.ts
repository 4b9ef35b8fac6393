import assert from "node:assert/strict";
import type {
  ByteText,
  EtcdAnswer,
  EtcdError,
  EtcdOperation,
  KeyValue,
  RequestOp,
  ResponseOp,
  WatchEvent,
} from "../operations.ts";

/**
 * Any answer of etcd's JSON gateway. It leaves out what is zero or empty, and writes long numbers as
 * text.
 */
export interface GatewayAnswer {
  readonly error?: string;
  readonly header?: { readonly revision?: string };
  readonly prev_kv?: GatewayKeyValue;
  readonly kvs?: readonly GatewayKeyValue[];
  readonly more?: boolean;
  readonly count?: string;
  readonly deleted?: string;
  readonly prev_kvs?: readonly GatewayKeyValue[];
  readonly succeeded?: boolean;
  readonly responses?: readonly Readonly<Record<string, GatewayAnswer>>[];
  readonly ID?: string;
  readonly TTL?: string;
  readonly grantedTTL?: string;
  readonly keys?: readonly string[];
  readonly leases?: readonly { readonly ID: string }[];
}

interface GatewayKeyValue {
  readonly key?: string;
  readonly create_revision?: string;
  readonly mod_revision?: string;
  readonly version?: string;
  readonly value?: string;
  readonly lease?: string;
}

export interface GatewayEvent {
  readonly type?: "DELETE";
  readonly kv: GatewayKeyValue;
  readonly prev_kv?: GatewayKeyValue;
}

const ERRORS: Readonly<Record<string, EtcdError>> = {
  "key is not provided": "EmptyKey",
  "key not found": "KeyNotFound",
  "value is provided": "ValueProvided",
  "lease is provided": "LeaseProvided",
  "too many operations in txn request": "TooManyOps",
  "duplicate key given in txn request": "DupKey",
  "mvcc: required revision has been compacted": "Compacted",
  "mvcc: required revision is a future revision": "Future",
  "requested lease not found": "LeaseNotFound",
  "lease already exists": "LeaseExists",
  "too large lease TTL": "TTLTooLarge",
};

/**
 * A recording takes less than this, so a remaining TTL this close to the granted TTL is recorded as
 * the granted TTL.
 */
const RECORDING_S = 90;

/** @throws Error when etcd refused for a reason that no operation should give it. */
export function fromGateway(operation: EtcdOperation, json: GatewayAnswer): EtcdAnswer {
  if (json.error !== undefined) {
    const error = ERRORS[json.error.replace(/^etcdserver: /u, "")];
    if (error === undefined) throw new Error(`${json.error}: ${JSON.stringify(operation)}`);
    return { error };
  }
  const header = { revision: Number(json.header?.revision ?? 0) };
  const id = Number(json.ID ?? 0);
  const ttl = Number(json.TTL ?? 0);
  switch (operation.kind) {
    case "compact":
    case "leaseRevoke":
      return { header };
    case "leaseGrant":
    case "leaseKeepAlive":
      return { header, id, ttl };
    case "leaseTimeToLive": {
      const grantedTtl = Number(json.grantedTTL ?? 0);
      const left = ttl >= 0 && ttl > grantedTtl - RECORDING_S ? grantedTtl : ttl;
      return { header, id, ttl: left, grantedTtl, keys: (json.keys ?? []).map(toBytes).toSorted() };
    }
    case "leaseLeases":
      return { header, leases: (json.leases ?? []).map((lease) => Number(lease.ID)) };
    default:
      return responseOf(operation, json);
  }
}

function responseOf(op: RequestOp, json: GatewayAnswer): ResponseOp {
  const header = { revision: Number(json.header?.revision ?? 0) };
  switch (op.kind) {
    case "put":
      return { header, ...previous(json.prev_kv) };
    case "range": {
      const kvs = (json.kvs ?? []).map(toKeyValue);
      return { header, kvs, more: json.more ?? false, count: Number(json.count ?? 0) };
    }
    case "deleteRange": {
      const prevKvs = (json.prev_kvs ?? []).map(toKeyValue);
      return { header, deleted: Number(json.deleted ?? 0), prevKvs };
    }
    case "txn": {
      const succeeded = json.succeeded ?? false;
      const taken = succeeded ? op.success : op.failure;
      const answers = (json.responses ?? []).flatMap((response) => Object.values(response));
      assert.equal(answers.length, taken.length);
      const responses = taken.map((one, at) => responseOf(one, answers[at] ?? {}));
      return { header, succeeded, responses };
    }
    case "empty":
      throw new Error("etcd answered an operation without content");
  }
}

export function toEvent({ type, kv, prev_kv }: GatewayEvent): WatchEvent {
  return { type: type ?? "PUT", kv: toKeyValue(kv), ...previous(prev_kv) };
}

function previous(kv: GatewayKeyValue | undefined): { prevKv?: KeyValue } {
  return kv === undefined ? {} : { prevKv: toKeyValue(kv) };
}

function toKeyValue(kv: GatewayKeyValue): KeyValue {
  return {
    key: toBytes(kv.key),
    createRevision: Number(kv.create_revision ?? 0),
    modRevision: Number(kv.mod_revision ?? 0),
    version: Number(kv.version ?? 0),
    value: toBytes(kv.value),
    lease: Number(kv.lease ?? 0),
  };
}

function toBytes(base64 = ""): ByteText {
  return Buffer.from(base64, "base64").toString("latin1");
}
