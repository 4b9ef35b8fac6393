/* The messages that several services share. */
import { type HexId, Message } from "../message.ts";

export interface ResponseHeader {
  readonly clusterId: HexId;
  readonly memberId: HexId;
  readonly revision: number;
  readonly raftTerm: number;
}
export const ResponseHeader: Message<ResponseHeader> = new Message("ResponseHeader", {
  clusterId: [1, "memberId"],
  memberId: [2, "memberId"],
  revision: [3, "int64"],
  raftTerm: [4, "int64"],
});

export interface KeyValue {
  readonly key: Uint8Array;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly value: Uint8Array;
  readonly lease: HexId;
}
export const KeyValue: Message<KeyValue> = new Message("KeyValue", {
  key: [1, "bytes"],
  createRevision: [2, "int64"],
  modRevision: [3, "int64"],
  version: [4, "int64"],
  value: [5, "bytes"],
  lease: [6, "leaseId"],
});

export type Empty = Record<never, never>;
export const Empty: Message<Empty> = new Message("Empty", {});

export interface HeaderResponse {
  readonly header: ResponseHeader | null;
}
export const HeaderResponse: Message<HeaderResponse> = new Message("HeaderResponse", {
  header: [1, ResponseHeader],
});
