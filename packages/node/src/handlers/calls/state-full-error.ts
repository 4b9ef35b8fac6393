/** Fails a command that would grow a full state. That is no bug of its handler, and it can pass. */
export class StateFullError extends RangeError {
  readonly #isStateFull = true;

  /** A handler can throw anything, such as a closed view of the state, which `instanceof` would read. */
  static is(thrown: unknown): boolean {
    if (typeof thrown !== "object" || thrown === null) return false;
    return #isStateFull in thrown && thrown.#isStateFull;
  }
}
