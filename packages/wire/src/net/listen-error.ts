import { QuorateError } from "../protocol/errors.ts";
import { type Address, formatAddress } from "./address.ts";

/**
 * `addressInUse`: another process listens there. `addressUnavailable`: not an address of this
 * machine. `permission`: the port requires privileges.
 */
export type ListenErrorCode = "addressInUse" | "addressUnavailable" | "permission" | "failed";

const CODE_BY_SYSTEM_CODE: Readonly<Record<string, ListenErrorCode>> = {
  EADDRINUSE: "addressInUse",
  EADDRNOTAVAIL: "addressUnavailable",
  ENOTFOUND: "addressUnavailable",
  EAI_AGAIN: "addressUnavailable",
  EACCES: "permission",
};

/** Binding to an address failed. `cause` is the operating system's error. */
export class ListenError extends QuorateError {
  override readonly name = "ListenError";
  override readonly code: ListenErrorCode;
  readonly address: string;

  constructor(cause: Error, requested: Address) {
    const address = formatAddress(requested);
    super(`cannot listen at ${address}: ${cause.message}`, { cause });
    const systemCode = "code" in cause && typeof cause.code === "string" ? cause.code : "";
    this.code = CODE_BY_SYSTEM_CODE[systemCode] ?? "failed";
    this.address = address;
  }
}
