/* The Lease service. TTLs are in seconds. */
import { type Decoded, messageOf } from "../message.ts";
import { ResponseHeader } from "./shared.ts";

export const LeaseGrantRequest = messageOf("LeaseGrantRequest", {
  ttl: [1, "int64", "TTL"],
  id: [2, "leaseId", "ID"],
});
export type LeaseGrantRequest = Decoded<typeof LeaseGrantRequest>;

export const LeaseGrantResponse = messageOf("LeaseGrantResponse", {
  header: [1, ResponseHeader],
  id: [2, "leaseId", "ID"],
  ttl: [3, "int64", "TTL"],
  error: [4, "string"],
});
export type LeaseGrantResponse = Decoded<typeof LeaseGrantResponse>;

export const LeaseRef = messageOf("LeaseRef", { id: [1, "leaseId", "ID"] });
export type LeaseRef = Decoded<typeof LeaseRef>;

export const LeaseKeepAliveResponse = messageOf("LeaseKeepAliveResponse", {
  header: [1, ResponseHeader],
  id: [2, "leaseId", "ID"],
  ttl: [3, "int64", "TTL"],
});
export type LeaseKeepAliveResponse = Decoded<typeof LeaseKeepAliveResponse>;

export const LeaseTimeToLiveRequest = messageOf("LeaseTimeToLiveRequest", {
  id: [1, "leaseId", "ID"],
  keys: [2, "bool"],
});
export type LeaseTimeToLiveRequest = Decoded<typeof LeaseTimeToLiveRequest>;

export const LeaseTimeToLiveResponse = messageOf("LeaseTimeToLiveResponse", {
  header: [1, ResponseHeader],
  id: [2, "leaseId", "ID"],
  ttl: [3, "int64", "TTL"],
  grantedTtl: [4, "int64", "grantedTTL"],
  keys: [5, { repeated: "bytes" }],
});
export type LeaseTimeToLiveResponse = Decoded<typeof LeaseTimeToLiveResponse>;

export const LeaseLeasesResponse = messageOf("LeaseLeasesResponse", {
  header: [1, ResponseHeader],
  leases: [2, { repeated: LeaseRef }],
});
export type LeaseLeasesResponse = Decoded<typeof LeaseLeasesResponse>;
