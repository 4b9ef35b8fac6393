/* The Lease service. TTLs are in seconds. */
import { type HexId, Message } from "../message.ts";
import { ResponseHeader } from "./shared.ts";

export interface LeaseGrantRequest {
  readonly ttl: number;
  readonly id: HexId;
}
export const LeaseGrantRequest: Message<LeaseGrantRequest> = new Message("LeaseGrantRequest", {
  ttl: [1, "int64", "TTL"],
  id: [2, "leaseId", "ID"],
});

export interface LeaseGrantResponse {
  readonly header: ResponseHeader | null;
  readonly id: HexId;
  readonly ttl: number;
  readonly error: string;
}
export const LeaseGrantResponse: Message<LeaseGrantResponse> = new Message("LeaseGrantResponse", {
  header: [1, ResponseHeader],
  id: [2, "leaseId", "ID"],
  ttl: [3, "int64", "TTL"],
  error: [4, "string"],
});

export interface LeaseRef {
  readonly id: HexId;
}
export const LeaseRef: Message<LeaseRef> = new Message("LeaseRef", { id: [1, "leaseId", "ID"] });

export interface LeaseKeepAliveResponse {
  readonly header: ResponseHeader | null;
  readonly id: HexId;
  readonly ttl: number;
}
export const LeaseKeepAliveResponse: Message<LeaseKeepAliveResponse> = new Message(
  "LeaseKeepAliveResponse",
  {
    header: [1, ResponseHeader],
    id: [2, "leaseId", "ID"],
    ttl: [3, "int64", "TTL"],
  },
);

export interface LeaseTimeToLiveRequest {
  readonly id: HexId;
  readonly keys: boolean;
}
export const LeaseTimeToLiveRequest: Message<LeaseTimeToLiveRequest> = new Message(
  "LeaseTimeToLiveRequest",
  {
    id: [1, "leaseId", "ID"],
    keys: [2, "bool"],
  },
);

export interface LeaseTimeToLiveResponse {
  readonly header: ResponseHeader | null;
  readonly id: HexId;
  readonly ttl: number;
  readonly grantedTtl: number;
  readonly keys: readonly Uint8Array[];
}
export const LeaseTimeToLiveResponse: Message<LeaseTimeToLiveResponse> = new Message(
  "LeaseTimeToLiveResponse",
  {
    header: [1, ResponseHeader],
    id: [2, "leaseId", "ID"],
    ttl: [3, "int64", "TTL"],
    grantedTtl: [4, "int64", "grantedTTL"],
    keys: [5, { repeated: "bytes" }],
  },
);

export interface LeaseLeasesResponse {
  readonly header: ResponseHeader | null;
  readonly leases: readonly LeaseRef[];
}
export const LeaseLeasesResponse: Message<LeaseLeasesResponse> = new Message(
  "LeaseLeasesResponse",
  {
    header: [1, ResponseHeader],
    leases: [2, { repeated: LeaseRef }],
  },
);
