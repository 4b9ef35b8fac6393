/** The start and end of one operation, on the process's clock. */
export interface OperationTimes {
  readonly callMs: number;
  readonly returnMs: number;
}

/** The same times as stored in a history: whole microseconds. */
export interface RecordedTimes {
  readonly call: number;
  readonly return: number;
}

/** Timestamps the operations of one sequential client. */
export class OperationClock {
  #lastReturn = 0;

  /**
   * Rounds calls down and returns up, so that rounding never invents an order. A call is never
   * recorded before the same client's previous return, which certainly preceded it.
   */
  record({ callMs, returnMs }: OperationTimes): RecordedTimes {
    const call = Math.max(Math.floor(callMs * 1_000), this.#lastReturn);
    this.#lastReturn = Math.max(Math.ceil(returnMs * 1_000), call);
    return { call, return: this.#lastReturn };
  }
}
