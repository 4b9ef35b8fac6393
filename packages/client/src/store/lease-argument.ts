import { isLeaseId, type LeaseId } from "@quorate/wire";
import { invalidArgument } from "../arguments/invalid-argument.ts";

/** A lease id, or an object that has one. */
export type LeaseReference = LeaseId | { readonly id: LeaseId };

/** @throws RequestError `invalid`. */
export function leaseArgument(name: string, lease: unknown): LeaseId {
  const id = typeof lease === "object" && lease !== null && "id" in lease ? lease.id : lease;
  if (typeof id === "string" && isLeaseId(id)) return id;
  throw invalidArgument(name, lease, "a lease, or its id in hexadecimal digits");
}
