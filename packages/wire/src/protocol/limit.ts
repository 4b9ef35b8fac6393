import type { RequestErrorCode } from "./error-codes.ts";

/**
 * What a node does when a limit is violated, if it does not reply with an error. `raises it` means
 * that a value below a minimum is raised to that minimum. `evicts the idlest` drops the least
 * recently active item to make room.
 */
type Reaction =
  | "disconnects"
  | "waits"
  | "raises it"
  | "evicts the idlest"
  | "cancels the watch"
  | "fails the command";

type GrpcStatus = "InvalidArgument" | "ResourceExhausted" | "OutOfRange" | "PermissionDenied";

/** A row of the table of limits. */
export interface Limit {
  /** The limit, inclusive. */
  readonly value: number;
  /** True if the limit is a minimum. Otherwise it is a maximum. */
  readonly isMinimum?: true;
  readonly unit: string;
  /** What is counted or measured. */
  readonly meaning: string;
  /** What each API does when the limit is exceeded. `etcd` covers both `grpc` and `json`. */
  readonly beyond: {
    readonly native?: RequestErrorCode | Reaction;
    readonly etcd?: GrpcStatus | Reaction;
    readonly grpc?: GrpcStatus | Reaction;
    readonly json?: GrpcStatus | Reaction;
  };
}
