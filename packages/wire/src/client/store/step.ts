import type { Operation, OperationAnswer } from "../../protocol/store.ts";

/** One step of a transaction, made by one of the functions of `op`. */
export class Step<Answer> {
  readonly operation: Operation;
  /** What the program is told of the node's answer; null: it is none to this step. */
  readonly read: (answer: OperationAnswer) => Answer | null;

  constructor(operation: Operation, read: (answer: OperationAnswer) => Answer | null) {
    this.operation = operation;
    this.read = read;
  }
}

export type Steps = readonly Step<unknown>[];
