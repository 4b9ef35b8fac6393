/*
 * The protobuf messages of etcd's KV service. Each field is declared as `[field number, type]`. The
 * optional third argument of `messageOf` lists the fields of a `oneof`.
 */
import { type Decoded, type Message, messageOf } from "../message.ts";
import { KeyValue, ResponseHeader } from "./shared.ts";

export const SortOrder = { NONE: 0, ASCEND: 1, DESCEND: 2 } as const;
export const SortTarget = { KEY: 0, VERSION: 1, CREATE: 2, MOD: 3, VALUE: 4 } as const;
export const CompareResult = { EQUAL: 0, GREATER: 1, LESS: 2, NOT_EQUAL: 3 } as const;
export const CompareTarget = { VERSION: 0, CREATE: 1, MOD: 2, VALUE: 3, LEASE: 4 } as const;

export const RangeRequest = messageOf("RangeRequest", {
  key: [1, "bytes"],
  rangeEnd: [2, "bytes"],
  limit: [3, "int64"],
  revision: [4, "int64"],
  sortOrder: [5, { values: SortOrder }],
  sortTarget: [6, { values: SortTarget }],
  serializable: [7, "bool"],
  keysOnly: [8, "bool"],
  countOnly: [9, "bool"],
  minModRevision: [10, "int64"],
  maxModRevision: [11, "int64"],
  minCreateRevision: [12, "int64"],
  maxCreateRevision: [13, "int64"],
});
export type RangeRequest = Decoded<typeof RangeRequest>;

export const RangeResponse = messageOf("RangeResponse", {
  header: [1, ResponseHeader],
  kvs: [2, { repeated: KeyValue }],
  more: [3, "bool"],
  count: [4, "int64"],
});
export type RangeResponse = Decoded<typeof RangeResponse>;

export const RangeStreamResponse = messageOf("RangeStreamResponse", {
  rangeResponse: [1, RangeResponse],
});

export const PutRequest = messageOf("PutRequest", {
  key: [1, "bytes"],
  value: [2, "bytes"],
  lease: [3, "leaseId"],
  prevKv: [4, "bool"],
  ignoreValue: [5, "bool"],
  ignoreLease: [6, "bool"],
});
export type PutRequest = Decoded<typeof PutRequest>;

export const PutResponse = messageOf("PutResponse", {
  header: [1, ResponseHeader],
  prevKv: [2, KeyValue],
});
export type PutResponse = Decoded<typeof PutResponse>;

export const DeleteRangeRequest = messageOf("DeleteRangeRequest", {
  key: [1, "bytes"],
  rangeEnd: [2, "bytes"],
  prevKv: [3, "bool"],
});
export type DeleteRangeRequest = Decoded<typeof DeleteRangeRequest>;

export const DeleteRangeResponse = messageOf("DeleteRangeResponse", {
  header: [1, ResponseHeader],
  deleted: [2, "int64"],
  prevKvs: [3, { repeated: KeyValue }],
});
export type DeleteRangeResponse = Decoded<typeof DeleteRangeResponse>;

export const Compare = messageOf(
  "Compare",
  {
    result: [1, { values: CompareResult }],
    target: [2, { values: CompareTarget }],
    key: [3, "bytes"],
    version: [4, "int64"],
    createRevision: [5, "int64"],
    modRevision: [6, "int64"],
    value: [7, "bytes"],
    lease: [8, "leaseId"],
    rangeEnd: [64, "bytes"],
  },
  ["version", "createRevision", "modRevision", "value", "lease"],
);
export type Compare = Decoded<typeof Compare>;

/*
 * Transactions nest, and the compiler cannot infer a recursive type, so `RequestOp` and
 * `ResponseOp` have explicit interfaces.
 */
export interface RequestOp {
  readonly requestRange: RangeRequest | null;
  readonly requestPut: PutRequest | null;
  readonly requestDeleteRange: DeleteRangeRequest | null;
  readonly requestTxn: TxnRequest | null;
}
export const RequestOp: Message<RequestOp> = messageOf(
  "RequestOp",
  {
    requestRange: [1, RangeRequest],
    requestPut: [2, PutRequest],
    requestDeleteRange: [3, DeleteRangeRequest],
    requestTxn: [4, (): Message<TxnRequest> => TxnRequest],
  },
  ["requestRange", "requestPut", "requestDeleteRange", "requestTxn"],
);

export interface ResponseOp {
  readonly responseRange: RangeResponse | null;
  readonly responsePut: PutResponse | null;
  readonly responseDeleteRange: DeleteRangeResponse | null;
  readonly responseTxn: TxnResponse | null;
}
export const ResponseOp: Message<ResponseOp> = messageOf(
  "ResponseOp",
  {
    responseRange: [1, RangeResponse],
    responsePut: [2, PutResponse],
    responseDeleteRange: [3, DeleteRangeResponse],
    responseTxn: [4, (): Message<TxnResponse> => TxnResponse],
  },
  ["responseRange", "responsePut", "responseDeleteRange", "responseTxn"],
);

export const TxnRequest = messageOf("TxnRequest", {
  compare: [1, { repeated: Compare }],
  success: [2, { repeated: RequestOp }],
  failure: [3, { repeated: RequestOp }],
});
export type TxnRequest = Decoded<typeof TxnRequest>;

export const TxnResponse = messageOf("TxnResponse", {
  header: [1, ResponseHeader],
  succeeded: [2, "bool"],
  responses: [3, { repeated: ResponseOp }],
});
export type TxnResponse = Decoded<typeof TxnResponse>;

export const CompactionRequest = messageOf("CompactionRequest", {
  revision: [1, "int64"],
  physical: [2, "bool"],
});
export type CompactionRequest = Decoded<typeof CompactionRequest>;
