/** Common signals that would kill this process, and leave its command running without the lock. */
const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT", "SIGUSR2", "SIGALRM"] as const;
const FROM_TERMINAL: ReadonlySet<string> = new Set(["SIGINT", "SIGQUIT"]);

/** Forwards signals to a child command, so that this process outlives it. */
export class SignalRelay {
  readonly #listeners: readonly (readonly [NodeJS.Signals, () => void])[];

  /** Unless `isDetached`, the terminal already delivers SIGINT and SIGQUIT to the command. */
  constructor(
    forward: (signal: NodeJS.Signals) => void,
    { isDetached }: { readonly isDetached: boolean },
  ) {
    this.#listeners = SIGNALS.map((signal) => {
      const isFromTerminal = FROM_TERMINAL.has(signal) && !isDetached;
      return [signal, () => (isFromTerminal ? undefined : forward(signal))];
    });
    for (const [signal, listener] of this.#listeners) process.on(signal, listener);
  }

  end(): void {
    for (const [signal, listener] of this.#listeners) process.off(signal, listener);
  }
}
