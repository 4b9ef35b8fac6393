/* The Lock and Election services. */
import { type HexId, Message } from "../message.ts";
import { KeyValue, ResponseHeader } from "./shared.ts";

export interface LockRequest {
  readonly name: Uint8Array;
  readonly lease: HexId;
}
export const LockRequest: Message<LockRequest> = new Message("LockRequest", {
  name: [1, "bytes"],
  lease: [2, "leaseId"],
});

export interface LockResponse {
  readonly header: ResponseHeader | null;
  readonly key: Uint8Array;
}
export const LockResponse: Message<LockResponse> = new Message("LockResponse", {
  header: [1, ResponseHeader],
  key: [2, "bytes"],
});

export interface UnlockRequest {
  readonly key: Uint8Array;
}
export const UnlockRequest: Message<UnlockRequest> = new Message("UnlockRequest", {
  key: [1, "bytes"],
});

export interface LeaderKey {
  readonly name: Uint8Array;
  readonly key: Uint8Array;
  readonly rev: number;
  readonly lease: HexId;
}
export const LeaderKey: Message<LeaderKey> = new Message("LeaderKey", {
  name: [1, "bytes"],
  key: [2, "bytes"],
  rev: [3, "int64"],
  lease: [4, "leaseId"],
});

export interface CampaignRequest {
  readonly name: Uint8Array;
  readonly lease: HexId;
  readonly value: Uint8Array;
}
export const CampaignRequest: Message<CampaignRequest> = new Message("CampaignRequest", {
  name: [1, "bytes"],
  lease: [2, "leaseId"],
  value: [3, "bytes"],
});

export interface CampaignResponse {
  readonly header: ResponseHeader | null;
  readonly leader: LeaderKey | null;
}
export const CampaignResponse: Message<CampaignResponse> = new Message("CampaignResponse", {
  header: [1, ResponseHeader],
  leader: [2, LeaderKey],
});

export interface ProclaimRequest {
  readonly leader: LeaderKey | null;
  readonly value: Uint8Array;
}
export const ProclaimRequest: Message<ProclaimRequest> = new Message("ProclaimRequest", {
  leader: [1, LeaderKey],
  value: [2, "bytes"],
});

export interface LeaderRequest {
  readonly name: Uint8Array;
}
export const LeaderRequest: Message<LeaderRequest> = new Message("LeaderRequest", {
  name: [1, "bytes"],
});

export interface LeaderResponse {
  readonly header: ResponseHeader | null;
  readonly kv: KeyValue | null;
}
export const LeaderResponse: Message<LeaderResponse> = new Message("LeaderResponse", {
  header: [1, ResponseHeader],
  kv: [2, KeyValue],
});

export interface ResignRequest {
  readonly leader: LeaderKey | null;
}
export const ResignRequest: Message<ResignRequest> = new Message("ResignRequest", {
  leader: [1, LeaderKey],
});
