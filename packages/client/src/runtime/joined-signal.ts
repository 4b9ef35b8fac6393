import { addAbortListener, removeAbortListener } from "./abort-listeners.ts";

/**
 * Aborts when any source signal does, or on {@link abort}. Unlike `AbortSignal.any`, it accepts
 * custom signal implementations.
 */
export class JoinedSignal {
  readonly #controller: AbortController = new AbortController();
  readonly #sources: readonly AbortSignal[];
  readonly #onAbort = (): void => {
    this.abort(this.#sources.find(({ aborted }) => aborted)?.reason);
  };

  constructor(...sources: readonly (AbortSignal | null)[]) {
    this.#sources = sources.filter((source) => source !== null);
    for (const source of this.#sources) addAbortListener(source, this.#onAbort);
    if (this.#sources.some(({ aborted }) => aborted)) this.#onAbort();
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  abort(reason?: unknown): void {
    this.release();
    this.#controller.abort(reason);
  }

  /** Removes the listeners from the source signals. */
  release(): void {
    for (const source of this.#sources) removeAbortListener(source, this.#onAbort);
  }
}
