import type { RequestErrorCode } from "./error-codes.ts";

/** What a node does beyond a limit, if it does not reply with an error. */
type Reaction = "disconnects" | "waits" | "raises it" | "evicts the idlest" | "cancels the watch";

type GrpcStatus = "InvalidArgument" | "ResourceExhausted" | "OutOfRange" | "PermissionDenied";

/** A row of the table of limits. */
export interface Limit {
  /** The limit, inclusive. */
  readonly value: number;
  /** Whether smaller values are beyond the limit. Otherwise larger ones are. */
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
