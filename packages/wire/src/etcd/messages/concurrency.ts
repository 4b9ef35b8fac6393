/* The Lock and Election services. */
import { type Decoded, messageOf } from "../message.ts";
import { KeyValue, ResponseHeader } from "./shared.ts";

export const LockRequest = messageOf("LockRequest", {
  name: [1, "bytes"],
  lease: [2, "leaseId"],
});
export type LockRequest = Decoded<typeof LockRequest>;

export const LockResponse = messageOf("LockResponse", {
  header: [1, ResponseHeader],
  key: [2, "bytes"],
});
export type LockResponse = Decoded<typeof LockResponse>;

export const UnlockRequest = messageOf("UnlockRequest", {
  key: [1, "bytes"],
});
export type UnlockRequest = Decoded<typeof UnlockRequest>;

export const LeaderKey = messageOf("LeaderKey", {
  name: [1, "bytes"],
  key: [2, "bytes"],
  rev: [3, "int64"],
  lease: [4, "leaseId"],
});
export type LeaderKey = Decoded<typeof LeaderKey>;

export const CampaignRequest = messageOf("CampaignRequest", {
  name: [1, "bytes"],
  lease: [2, "leaseId"],
  value: [3, "bytes"],
});
export type CampaignRequest = Decoded<typeof CampaignRequest>;

export const CampaignResponse = messageOf("CampaignResponse", {
  header: [1, ResponseHeader],
  leader: [2, LeaderKey],
});
export type CampaignResponse = Decoded<typeof CampaignResponse>;

export const ProclaimRequest = messageOf("ProclaimRequest", {
  leader: [1, LeaderKey],
  value: [2, "bytes"],
});
export type ProclaimRequest = Decoded<typeof ProclaimRequest>;

export const LeaderRequest = messageOf("LeaderRequest", {
  name: [1, "bytes"],
});
export type LeaderRequest = Decoded<typeof LeaderRequest>;

export const LeaderResponse = messageOf("LeaderResponse", {
  header: [1, ResponseHeader],
  kv: [2, KeyValue],
});
export type LeaderResponse = Decoded<typeof LeaderResponse>;

export const ResignRequest = messageOf("ResignRequest", {
  leader: [1, LeaderKey],
});
export type ResignRequest = Decoded<typeof ResignRequest>;
