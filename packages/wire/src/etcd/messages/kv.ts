/* The KV service. */
import { type HexId, Message } from "../message.ts";
import { KeyValue, ResponseHeader } from "./shared.ts";

export const SortOrder = { NONE: 0, ASCEND: 1, DESCEND: 2 } as const;
export const SortTarget = { KEY: 0, VERSION: 1, CREATE: 2, MOD: 3, VALUE: 4 } as const;
export const CompareResult = { EQUAL: 0, GREATER: 1, LESS: 2, NOT_EQUAL: 3 } as const;
export const CompareTarget = { VERSION: 0, CREATE: 1, MOD: 2, VALUE: 3, LEASE: 4 } as const;

export interface RangeRequest {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  readonly limit: number;
  readonly revision: number;
  readonly sortOrder: number;
  readonly sortTarget: number;
  readonly serializable: boolean;
  readonly keysOnly: boolean;
  readonly countOnly: boolean;
  readonly minModRevision: number;
  readonly maxModRevision: number;
  readonly minCreateRevision: number;
  readonly maxCreateRevision: number;
}
export const RangeRequest: Message<RangeRequest> = new Message("RangeRequest", {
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

export interface RangeResponse {
  readonly header: ResponseHeader | null;
  readonly kvs: readonly KeyValue[];
  readonly more: boolean;
  readonly count: number;
}
export const RangeResponse: Message<RangeResponse> = new Message("RangeResponse", {
  header: [1, ResponseHeader],
  kvs: [2, { repeated: KeyValue }],
  more: [3, "bool"],
  count: [4, "int64"],
});

export interface PutRequest {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly lease: HexId;
  readonly prevKv: boolean;
  readonly ignoreValue: boolean;
  readonly ignoreLease: boolean;
}
export const PutRequest: Message<PutRequest> = new Message("PutRequest", {
  key: [1, "bytes"],
  value: [2, "bytes"],
  lease: [3, "leaseId"],
  prevKv: [4, "bool"],
  ignoreValue: [5, "bool"],
  ignoreLease: [6, "bool"],
});

export interface PutResponse {
  readonly header: ResponseHeader | null;
  readonly prevKv: KeyValue | null;
}
export const PutResponse: Message<PutResponse> = new Message("PutResponse", {
  header: [1, ResponseHeader],
  prevKv: [2, KeyValue],
});

export interface DeleteRangeRequest {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  readonly prevKv: boolean;
}
export const DeleteRangeRequest: Message<DeleteRangeRequest> = new Message("DeleteRangeRequest", {
  key: [1, "bytes"],
  rangeEnd: [2, "bytes"],
  prevKv: [3, "bool"],
});

export interface DeleteRangeResponse {
  readonly header: ResponseHeader | null;
  readonly deleted: number;
  readonly prevKvs: readonly KeyValue[];
}
export const DeleteRangeResponse: Message<DeleteRangeResponse> = new Message(
  "DeleteRangeResponse",
  {
    header: [1, ResponseHeader],
    deleted: [2, "int64"],
    prevKvs: [3, { repeated: KeyValue }],
  },
);

export interface Compare {
  readonly result: number;
  readonly target: number;
  readonly key: Uint8Array;
  readonly version: number;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly value: Uint8Array;
  readonly lease: HexId;
  readonly rangeEnd: Uint8Array;
}
export const Compare: Message<Compare> = new Message("Compare", {
  result: [1, { values: CompareResult }],
  target: [2, { values: CompareTarget }],
  key: [3, "bytes"],
  version: [4, "int64"],
  createRevision: [5, "int64"],
  modRevision: [6, "int64"],
  value: [7, "bytes"],
  lease: [8, "leaseId"],
  rangeEnd: [64, "bytes"],
});

export interface RequestOp {
  readonly requestRange: RangeRequest | null;
  readonly requestPut: PutRequest | null;
  readonly requestDeleteRange: DeleteRangeRequest | null;
  readonly requestTxn: TxnRequest | null;
}
export const RequestOp: Message<RequestOp> = new Message("RequestOp", {
  requestRange: [1, RangeRequest],
  requestPut: [2, PutRequest],
  requestDeleteRange: [3, DeleteRangeRequest],
  requestTxn: [4, () => TxnRequest],
});

export interface ResponseOp {
  readonly responseRange: RangeResponse | null;
  readonly responsePut: PutResponse | null;
  readonly responseDeleteRange: DeleteRangeResponse | null;
  readonly responseTxn: TxnResponse | null;
}
export const ResponseOp: Message<ResponseOp> = new Message("ResponseOp", {
  responseRange: [1, RangeResponse],
  responsePut: [2, PutResponse],
  responseDeleteRange: [3, DeleteRangeResponse],
  responseTxn: [4, () => TxnResponse],
});

export interface TxnRequest {
  readonly compare: readonly Compare[];
  readonly success: readonly RequestOp[];
  readonly failure: readonly RequestOp[];
}
export const TxnRequest: Message<TxnRequest> = new Message("TxnRequest", {
  compare: [1, { repeated: Compare }],
  success: [2, { repeated: RequestOp }],
  failure: [3, { repeated: RequestOp }],
});

export interface TxnResponse {
  readonly header: ResponseHeader | null;
  readonly succeeded: boolean;
  readonly responses: readonly ResponseOp[];
}
export const TxnResponse: Message<TxnResponse> = new Message("TxnResponse", {
  header: [1, ResponseHeader],
  succeeded: [2, "bool"],
  responses: [3, { repeated: ResponseOp }],
});

export interface CompactionRequest {
  readonly revision: number;
  readonly physical: boolean;
}
export const CompactionRequest: Message<CompactionRequest> = new Message("CompactionRequest", {
  revision: [1, "int64"],
  physical: [2, "bool"],
});
