import type { Operation, OperationAnswer } from "@quorate/wire";
import { shareAcrossCopies } from "../runtime/shared-class.ts";

/** One step of a transaction, created by a function of `op`. */
export class Step<Answer> {
  static {
    shareAcrossCopies(this, "Step");
  }

  readonly operation: Operation;
  /** Converts the node's response for the program. Returns null if it does not match this step. */
  readonly read: (answer: OperationAnswer) => Answer | null;

  constructor(operation: Operation, read: (answer: OperationAnswer) => Answer | null) {
    this.operation = operation;
    this.read = read;
  }
}

export type Steps = readonly Step<unknown>[];
