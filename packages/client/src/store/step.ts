import type { Operation, OperationAnswer } from "@quorate/wire";
import { enableInstanceofAcrossLibraryCopies } from "../runtime/shared-class.ts";

/** One operation in a branch of a transaction, as created by `op.get`, `op.put` and the like. */
export class Step<Answer> {
  static {
    enableInstanceofAcrossLibraryCopies(this, "Step");
  }

  readonly operation: Operation;
  /**
   * Converts the node's response into the result that the caller gets. Returns null if the response
   * is for another kind of operation.
   */
  readonly read: (answer: OperationAnswer) => Answer | null;

  constructor(operation: Operation, read: (answer: OperationAnswer) => Answer | null) {
    this.operation = operation;
    this.read = read;
  }
}

export type Steps = readonly Step<unknown>[];
