import type { Configuration, Incarnation, NodeId, Reservation } from "@quorate/wire";

/** What a blank node keeps across restarts. */
export interface WaitingRecord {
  /** The incarnation that its data directory will have. */
  readonly incarnation: Incarnation;
  /** Six hexadecimal digits, which it appends to its name if it joins an existing cluster. */
  readonly suffix: string;
  /** Newest first, each with other founders. */
  readonly reservations: readonly Reservation[];
}

/** The first contents of a member's data directory. */
export interface DirectoryPlan {
  readonly nodeId: NodeId;
  readonly incarnation: Incarnation;
  readonly configuration: Configuration;
  /** It replaces a learner, and must not ask for a vote. */
  readonly staysLearner: boolean;
}

/** The locked directory of a blank node. Both methods are durable on return, or throw. */
export interface WaitingDirectory {
  /** Null at the first start. */
  readonly record: WaitingRecord | null;
  save(record: WaitingRecord): void;
  /** Turns it into a member's directory, atomically. */
  create(plan: DirectoryPlan): void;
}
