import type { Watch, WatchChange } from "./watch-options.ts";

/**
 * A watch that passes each change through a conversion function. If the function throws, the watch
 * ends with that error.
 */
export class MappedWatch<Change> implements Watch<Change> {
  readonly opened: Promise<number>;
  readonly #watch: Watch;
  readonly #convert: (change: WatchChange) => Change | null | Promise<Change | null>;
  /** Keeps the changes in order if `next` is called again during a conversion. */
  #previousNext: Promise<unknown> = Promise.resolve();
  /** The revision of a change that was received but not delivered. */
  #undeliveredRevision: number | null = null;

  /** @param convert returns null to skip a change. */
  constructor(
    watch: Watch,
    convert: (change: WatchChange) => Change | null | Promise<Change | null>,
  ) {
    this.opened = watch.opened;
    this.#watch = watch;
    this.#convert = convert;
  }

  get revision(): number {
    return this.#undeliveredRevision === null
      ? this.#watch.revision
      : this.#undeliveredRevision - 1;
  }

  next(): Promise<IteratorResult<Change, undefined>> {
    const next = this.#previousNext.then(() => this.#take());
    this.#previousNext = next.catch(() => undefined);
    return next;
  }

  async return(): Promise<IteratorResult<Change, undefined>> {
    await this.#watch.return();
    return { done: true, value: undefined };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async #take(): Promise<IteratorResult<Change, undefined>> {
    // Do not use `for await`: returning from such a loop would close the underlying watch.
    for (;;) {
      const next = await this.#watch.next();
      if (next.done === true) return next;
      this.#undeliveredRevision = next.value.revision;
      try {
        const value = await this.#convert(next.value);
        this.#undeliveredRevision = null;
        if (value !== null) return { done: false, value };
      } catch (error) {
        await this.#watch.return();
        throw error;
      }
    }
  }
}
